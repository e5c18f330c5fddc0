// Finds the gateway's address and token for a command. A command never guesses between two clusters,
// and a saved token goes only to the address with which it was saved.

import { accessSync, constants, existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { closest, distance } from 'fastest-levenshtein';
import { SkeinError } from '@skein/errors';
import {
  demandTrustedFile,
  fileError,
  isMissingFile,
  readCertificates,
  readJson,
  readText,
  settingsIn,
  stateFolder,
} from '@skein/machine';
import { plainValue, succeeds, tryOr } from '@skein/basics';
import { findContext, readContexts, type Context } from './contexts';

export interface GatewayAddress {
  readonly url: string;
  /** All gateways of the cluster, `url` first. */
  readonly urls?: Context['urls'];
  readonly token: string | undefined;
  /** The file or variable with the address, for messages. */
  readonly source: string;
  /** Certificates in PEM, one of which must have signed the gateway's. Default: those that Node trusts. */
  readonly ca?: string | undefined;
  /** The address of this machine to connect from. */
  readonly localAddress?: string | undefined;
  /** A file whose token is not sent, because it belongs to another address. */
  readonly tokenElsewhere?: string;
}

export const defaultUrl = 'http://127.0.0.1:8480';

export const managerFile = '/etc/skein/client.env';

export function findGateway(
  environment: NodeJS.ProcessEnv,
  folder: string,
  ofManager = managerFile,
): GatewayAddress {
  refuseMisspelt(environment);
  const typed = given(environment['SKEIN_URL']);
  const url = typed && gatewayUrl(typed, 'SKEIN_URL');
  const token = given(environment['SKEIN_TOKEN']);
  const caFile = given(environment['SKEIN_CA']);
  const name = given(environment['SKEIN_CONTEXT']);
  const ca = caFile === undefined ? {} : { ca: readCertificates(caFile, 'SKEIN_CA') };
  if (caFile !== undefined) demandTrustedFile(caFile);
  const isComplete = name === undefined && url !== undefined && token !== undefined;
  const chosen =
    (isComplete ? undefined : readContext(environment, name)) ?? readManagerFile(ofManager);
  // A local cluster takes commands from a context or a manager only if SKEIN_URL names it.
  const home = chosen === undefined || url !== undefined ? environment['SKEIN_HOME'] : undefined;
  const file = isComplete || name !== undefined ? undefined : findClientFile(folder, home);

  if (url === undefined) {
    if (chosen && file && !hasUrl(chosen, file.url)) throw twoClusters(chosen, file);
    // The file may have come with a cloned repository.
    if (token !== undefined && !chosen && file && !isLoopback(file.url)) {
      const message = `SKEIN_TOKEN is not sent to ${file.url}, from ${file.source}`;
      throw refusal(message, 'If the token is for that gateway, set SKEIN_URL to its address.');
    }
    const found = chosen ?? file ?? { url: defaultUrl, token: undefined, source: 'default' };
    return { ...found, ...ca, token: token ?? found.token };
  }
  const place = { url, token, source: 'SKEIN_URL', ...ca };
  const saved = [chosen, file].find((address) => address && hasUrl(address, url));
  if (saved !== undefined) return { ca: saved.ca, ...place, token: token ?? saved.token };
  if (name !== undefined) {
    const message = `SKEIN_URL is no gateway of context ${name}`;
    throw refusal(message, 'Unset SKEIN_URL or SKEIN_CONTEXT.');
  }
  const other = chosen ?? file;
  return token === undefined && other?.token ? { ...place, tokenElsewhere: other.source } : place;
}

const hasUrl = ({ url, urls = [url] }: GatewayAddress, wanted: string) => urls.includes(wanted);

export const isLoopback = (url: string): boolean =>
  /^(localhost|127(\.\d+){3}|\[::1\])$/.test(new URL(url).hostname);

const refusal = (message: string, hint: string): SkeinError =>
  new SkeinError('invalid_request', message, { hint });

const twoClusters = (one: GatewayAddress, other: GatewayAddress): SkeinError =>
  refusal(
    `${one.source} and ${other.source} name different clusters`,
    `Choose one with SKEIN_URL=${one.url} or SKEIN_URL=${other.url}.`,
  );

/** A command that ignored such a variable would use another cluster or another token. */
function refuseMisspelt(environment: NodeJS.ProcessEnv): void {
  for (const name of Object.keys(environment)) {
    // SKEIN_TOKENS is a setting of the gateway.
    const meant = closest(name, ['SKEIN_URL', 'SKEIN_CONTEXT', 'SKEIN_TOKEN', 'SKEIN_TOKENS']);
    if (name !== meant && distance(name, meant) <= 2 && !(meant in environment))
      throw refusal(`Unknown variable ${name}`, `Write ${meant}, or unset it.`);
  }
}

/** The context of this name, by default the current one. */
function readContext(environment: NodeJS.ProcessEnv, typed?: string): GatewayAddress | undefined {
  const contexts = readContexts(environment);
  const name = typed ?? contexts.current;
  return name === undefined ? undefined : addressOfContext(findContext(contexts, name));
}

export function addressOfContext({ name, urls, token, ca }: Context): GatewayAddress {
  return { url: urls[0], urls, token, ca, source: `context ${name}` };
}

/** Whether `init` or `join` has made this machine a host. Any user can tell. */
export const isSetUp = (): boolean => existsSync('/etc/skein/host.json');

/** The gateway of this manager, whatever the environment says. */
export function managerGateway(): GatewayAddress {
  return readManagerFile(managerFile) ?? { url: defaultUrl, token: undefined, source: managerFile };
}

/** Undefined also for users other than root, who can't read it. */
function readManagerFile(path: string): GatewayAddress | undefined {
  if (!succeeds(() => accessSync(path, constants.R_OK))) return undefined;
  const settings = settingsIn(readText(path));
  const { SKEIN_URL: url = defaultUrl, SKEIN_TOKEN: token, SKEIN_CA: ca } = settings;
  return {
    url: gatewayUrl(url, path),
    token,
    ca: ca && readCertificates(ca, 'SKEIN_CA'),
    source: path,
  };
}

/** An empty variable counts as unset. */
function given(text: string | undefined): string | undefined {
  return plainValue(text ?? '') || undefined;
}

/** An address without a scheme, such as `h1:8480`, means HTTPS unless it is of this machine. */
export function gatewayUrl(text: string, source: string): string {
  const isLocal = tryOr(() => isLoopback(`http://${text}`), false);
  const full = text.includes('://') ? text : `${isLocal ? 'http' : 'https'}://${text}`;
  if (!URL.canParse(full) || !/^https?:/i.test(full)) {
    const message = `${source}: invalid URL '${text}'; expected for example ${defaultUrl}`;
    throw new SkeinError('invalid_request', message, { field: source });
  }
  const { origin, pathname } = new URL(full);
  return origin + pathname.replace(/\/+$/, '');
}

function findClientFile(folder: string, home: string | undefined): GatewayAddress | undefined {
  const places: string[] = [];
  for (let at = folder; ; at = dirname(at)) {
    // As after `runuser` in /root. A file in a folder that this user cannot enter is not theirs.
    if (succeeds(() => accessSync(at, constants.X_OK))) places.push(join(at, '.skein'));
    if (dirname(at) === at) break;
  }
  if (home !== undefined) places.push(stateFolder(home));
  for (const place of places) {
    const found = readClientFile(join(place, 'client.json'));
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Undefined only if the file does not exist. If an unreadable file were ignored, the command might use another cluster. */
function readClientFile(path: string): GatewayAddress | undefined {
  try {
    const { url, token = '' } = (readJson(path) ?? {}) as Record<string, unknown>;
    demandTrustedFile(path);
    if (typeof url !== 'string' || typeof token !== 'string')
      throw fileError(path, undefined, "must be a JSON object with the strings 'url' and 'token'");
    return { url: gatewayUrl(plainValue(url), path), token: given(token), source: path };
  } catch (cause) {
    if (isMissingFile(cause)) return undefined;
    const hint = 'Correct the file or delete it, or set both SKEIN_URL and SKEIN_TOKEN.';
    throw new SkeinError('invalid_request', (cause as Error).message, { hint, cause });
  }
}
