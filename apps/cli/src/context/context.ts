// skein context …: the clusters that an administrator's machine uses.

import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { tryOr } from '@skein/basics';
import { type Output, parseDuration } from '@skein/cli-output';
import { SkeinError } from '@skein/errors';
import { hostAndPort, putFile, readDescription } from '@skein/install';
import { makeOutputPrivate, readText, stdout } from '@skein/machine';
import { addressOfContext, gatewayUrl, isLoopback, managerFile } from '../client/address';
import { Api } from '../client/api';
import {
  contextName,
  contextsPath,
  findContext,
  isLogin,
  readContexts,
  type ClusterLogin,
  type Contexts,
} from '../client/contexts';
import { otherTarget } from '../client/other-target';
import { invalidField } from '../framework/invalid-field';
import type { Session } from '../framework/session';
import { limitsOf, type LimitOptions } from '../token/token-limits';

export async function exportLogin(
  { api, out }: Session,
  name: string,
  options: LimitOptions & { readonly role?: string; readonly ttl?: string },
): Promise<void> {
  const { role = options.network ? 'operator' : 'admin', ttl } = options;
  const { url, urls = [url], ca, source } = api.address;
  const host = source === managerFile ? readDescription() : undefined;
  const ofManagers = host?.managers.map(
    ({ address }) => `https://${hostAndPort(address, host.ports.gateway)}`,
  );
  const lifetime = ttl === undefined ? {} : { ttlMs: parseDuration(ttl, 'ttl') };
  const limits = await limitsOf(api, out, options);
  const { token } = await api.post('/v1/tokens', { name, role, ...limits, ...lifetime });
  makeOutputPrivate();
  stdout.write(`${JSON.stringify({ urls: ofManagers ?? urls, token, ca, ttl }, null, 2)}\n`);
}

/** The first context becomes the current one. */
export async function add(
  out: Output,
  typed: string,
  file: string | undefined,
  options: { readonly replace?: boolean },
) {
  const name = contextName(typed);
  if (!/^[a-z0-9][\w.-]{0,62}$/.test(name))
    throw invalidField('name', "expected up to 63 letters, digits, '.', '_' and '-'");
  const login = { name, ...readLogin(file) };
  const { name: owner, role } = await new Api(addressOfContext(login)).get('/v1/tokens/self');
  const { current, contexts } = readContexts(process.env);
  // A renewed context is for the same hosts.
  const { logins } = contexts.find(({ ca }) => ca && ca.trim() === login.ca?.trim()) ?? {};
  const context = { ...login, owner, role, logins };
  const others = contexts.filter((each) => each.name !== name);
  if (others.length < contexts.length && options.replace !== true)
    throw invalidField('name', `context '${name}' exists; add --replace, or choose another name`);
  const isCurrent = contexts.length === 0 || current === name;
  writeContexts({ current: isCurrent ? name : current, contexts: [...others, context] });
  out.show({ name, urls: context.urls, role, isCurrent }, () => [
    `context ${name} added, with the role ${role}`,
    isCurrent ? contextUsage(name) : `to use it: skein context use ${name}`,
  ]);
}

function readLogin(file = '-'): ClusterLogin {
  const expected =
    "expected the output of 'skein context export NAME --role ROLE', run on a manager";
  if (file === '-' && process.stdin.isTTY) throw invalidField('file', expected);
  const text = readText(file, 'file');
  // A login shell may greet before it.
  const json = text.slice(text.indexOf('{'), text.lastIndexOf('}') + 1);
  // JSON's own error would quote the token.
  const login: unknown = tryOr(() => JSON.parse(json), undefined);
  if (!isLogin(login)) throw invalidField('file', expected);
  const [first, ...others] = login.urls;
  const urls = [checkedUrl(first), ...others.map(checkedUrl)] as const;
  // It becomes a part of a command that `doctor` prints.
  const ttl = login.ttl && String(login.ttl).replace(/[^\w.]/g, '');
  return { urls, token: login.token, ca: login.ca, ttl };
}

/** Plain HTTP only to this machine, as through a tunnel. */
function checkedUrl(text: string): string {
  const url = gatewayUrl(text, 'urls');
  if (url.startsWith('https:') || isLoopback(url)) return url;
  throw invalidField('urls', `${url} would get the token without encryption; use https://`);
}

export function list(out: Output): void {
  const { current, contexts } = readContexts(process.env);
  const shown = contexts.map(({ name, urls }) => ({ name, urls, isCurrent: name === current }));
  const rows = shown.map(({ name, urls, isCurrent }) => {
    return { name, current: isCurrent ? 'yes' : '', gateways: urls.join(' ') };
  });
  out.showTable({ contexts: shown }, rows, 'no contexts; add one with `skein context add`');
}

export function use(out: Output, typed: string): void {
  const known = readContexts(process.env);
  const { name } = findContext(known, typed);
  writeContexts({ ...known, current: name });
  out.show({ current: name }, () => contextUsage(name));
}

/** No other context becomes the current one, so that no command goes to a cluster that nobody chose. */
export function remove(out: Output, typed: string): void {
  const known = readContexts(process.env);
  const { name } = findContext(known, typed);
  const contexts = known.contexts.filter((each) => each.name !== name);
  writeContexts({ current: known.current === name ? undefined : known.current, contexts });
  out.show({ name }, () => `context ${name} deleted`);
}

export function contextUsage(name: string): string {
  const other = otherTarget(({ source }) => source === `context ${name}`);
  return other ? `${name} is the current context, but ${other}` : `commands now use ${name}`;
}

export function writeContexts(contexts: Contexts): void {
  const path = contextsPath(process.env);
  if (path === undefined)
    throw new SkeinError('invalid_request', 'Contexts need a folder: set HOME or XDG_CONFIG_HOME');
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  putFile('/', { path, mode: 0o600, text: `${JSON.stringify(contexts, null, 2)}\n` });
}
