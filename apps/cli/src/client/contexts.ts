// The clusters that a user has added with `skein context`, in $XDG_CONFIG_HOME/skein/contexts.json.

import { isAbsolute, join } from 'node:path';
import { plainValue } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import { demandTrustedFile, fileError, isMissingFile, readJson } from '@skein/machine';

/** What `skein context export` prints. */
export interface ClusterLogin {
  /** One for each gateway. */
  readonly urls: readonly [string, ...string[]];
  readonly token: string;
  /** Certificates in PEM. Default: those that Node trusts. */
  readonly ca?: string | undefined;
  /** The `--ttl` with which the token was created. */
  readonly ttl?: string | undefined;
}

export interface Context extends ClusterLogin {
  readonly name: string;
  /** Absent in contexts from before release 0.6.0. */
  readonly role?: string | undefined;
  /** The name of its token. Absent in contexts from release 0.6.0 and before. */
  readonly owner?: string | undefined;
  /** By the id of a host: the destination at which `skein install` has logged in to it. */
  readonly logins?: Readonly<Record<string, string>> | undefined;
}

export interface Contexts {
  readonly current?: string | undefined;
  readonly contexts: readonly Context[];
}

/** Undefined for a process without a home folder, such as a systemd service. */
export function contextsPath({ XDG_CONFIG_HOME: given = '', HOME: home = '' }: NodeJS.ProcessEnv) {
  if (isAbsolute(given)) return join(given, 'skein/contexts.json');
  return isAbsolute(home) ? join(home, '.config/skein/contexts.json') : undefined;
}

export function readContexts(environment: NodeJS.ProcessEnv): Contexts {
  const path = contextsPath(environment);
  if (path === undefined) return { contexts: [] };
  let content: Partial<Contexts> | null;
  try {
    content = readJson(path) as typeof content;
  } catch (thrown) {
    // `su` keeps root's HOME, whose contexts are not this user's.
    const { code } = ((thrown as Error).cause ?? {}) as NodeJS.ErrnoException;
    if (isMissingFile(thrown) || code === 'EACCES') return { contexts: [] };
    throw thrown;
  }
  demandTrustedFile(path);
  const isContext = (each: Context): boolean => isLogin(each) && typeof each.name === 'string';
  if (Array.isArray(content?.contexts) && content.contexts.every(isContext))
    return content as Contexts;
  throw fileError(path, undefined, 'is not a list of contexts: correct it or delete it');
}

export function isLogin(value: unknown): value is ClusterLogin {
  const { urls, token, ca = '' } = (value ?? {}) as Record<string, unknown>;
  if (!Array.isArray(urls) || urls.length === 0) return false;
  return [...(urls as unknown[]), token, ca].every((each) => typeof each === 'string');
}

/** Returns the command that replaces the context by one of the same owner, with no more rights. */
export function contextRenewal(context: Context, manager: string): string {
  const { name, owner = '', role = 'viewer', ttl } = context;
  const isSafe = /^[\p{L}\d][\p{L}\d_.@+ -]*$/u.test(owner);
  // The name passes through two shells.
  const quoted = owner.includes(' ') ? `"'${owner}'"` : owner;
  const options = `--role ${role}${ttl === undefined ? '' : ` --ttl ${ttl}`}`;
  return `ssh root@${manager} skein context export ${isSafe ? quoted : 'YOUR_NAME'} ${options} | skein context add ${name} --replace`;
}

export const contextName = (typed: string): string => plainValue(typed).toLowerCase();

export function findContext({ contexts }: Contexts, typed: string): Context {
  const found = contexts.find(({ name }) => name === contextName(typed));
  if (found !== undefined) return found;
  const hint =
    contexts.length === 0
      ? `Add it with 'skein context add ${contextName(typed)} FILE'.`
      : `The contexts are ${contexts.map(({ name }) => name).join(', ')}.`;
  throw new SkeinError('invalid_request', `Context '${typed}' not found`, { hint });
}
