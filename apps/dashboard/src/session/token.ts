// The token for the gateway. A link may contain it in its fragment, which browsers do not send to servers. It is kept in the session
// storage of this tab and immediately removed from the address bar.

import { tryOr } from '@skein/basics';

const storageKey = 'skein-token';

/** The token and the rest of a fragment such as `#token=abc` or `#/raft?token=abc`. */
export function takeToken(fragment: string): { token: string | undefined; rest: string } {
  const match = /[#?&]token=([^&]*)/.exec(fragment);
  if (match === null) return { token: undefined, rest: fragment };
  const rest = fragment.replace(match[0], '').replace(/^#?$/, '');
  // In a URL, a last `%` stands for nothing. Some shells print it after their output.
  const encoded = (match[1] ?? '').replace(/%$/, '');
  return { token: tryOr(() => decodeURIComponent(encoded), encoded) || undefined, rest };
}

/** Returns why the text cannot be a token. A browser would not even send most of these. */
export function tokenFault(token: string): string | undefined {
  if (/…|\.{3}$/.test(token)) return 'The token is cut off at "…". Copy all of it.';
  const [foreign] = /[^!-~]/u.exec(token) ?? [];
  if (foreign === undefined) return undefined;
  const name = /[\s\p{C}]/u.test(foreign) ? 'a space or an invisible character' : `"${foreign}"`;
  return `The token contains ${name}. Copy it again.`;
}

export function loadToken(): string | undefined {
  const { token, rest } = takeToken(window.location.hash);
  if (token !== undefined) {
    sessionStorage.setItem(storageKey, token);
    window.history.replaceState(null, '', `${window.location.pathname}${rest}`);
  }
  return sessionStorage.getItem(storageKey) ?? undefined;
}

export function keepToken(token: string): void {
  sessionStorage.setItem(storageKey, token);
}

export function forgetToken(): void {
  sessionStorage.removeItem(storageKey);
}
