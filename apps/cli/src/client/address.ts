// Finds the gateway's address and token for a command: SKEIN_URL and SKEIN_TOKEN, else the context in SKEIN_CONTEXT, else the first
// `.skein/client.json` in this folder or a parent folder, else the `client.json` that `up` and `demo` of this copy of Skein write, else
// the current context, else a manager's /etc/skein/client.env.

import { accessSync, constants } from 'node:fs';
import { dirname, join } from 'node:path';
import { SkeinError } from '@skein/errors';
import {
  fileError,
  isMissingFile,
  readCertificates,
  readJson,
  readText,
  settingsIn,
  stateFolder,
} from '@skein/machine';
import { plainValue, succeeds } from '@skein/basics';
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
  const givenUrl = given(environment['SKEIN_URL']);
  const givenToken = given(environment['SKEIN_TOKEN']);
  const givenCa = given(environment['SKEIN_CA']);
  const isGiven = givenUrl !== undefined && givenToken !== undefined;
  const own = isGiven ? undefined : findOwn(environment, folder);
  const found = own ??
    readManagerFile(ofManager) ?? { url: defaultUrl, token: undefined, source: 'default' };
  const ca = givenCa === undefined ? {} : { ca: readCertificates(givenCa, 'SKEIN_CA') };
  if (givenUrl === undefined) return { ...found, ...ca, token: givenToken ?? found.token };
  const url = gatewayUrl(givenUrl, 'SKEIN_URL');
  const place = { url, token: givenToken, source: 'SKEIN_URL', ...ca };
  const { urls = [found.url] } = found;
  if (urls.some((each) => new URL(each).origin === new URL(url).origin))
    return { ca: found.ca, ...place, token: givenToken ?? found.token };
  const isWithheld = givenToken === undefined && found.token !== undefined;
  return isWithheld ? { ...place, tokenElsewhere: found.source } : place;
}

function findOwn(environment: NodeJS.ProcessEnv, folder: string): GatewayAddress | undefined {
  const chosen = given(environment['SKEIN_CONTEXT']);
  const file = chosen === undefined ? findClientFile(folder, environment['SKEIN_HOME']) : undefined;
  if (file !== undefined) return file;
  const contexts = readContexts(environment);
  const name = chosen ?? contexts.current;
  return name === undefined ? undefined : addressOfContext(findContext(contexts, name));
}

export function addressOfContext({ name, urls, token, ca }: Context): GatewayAddress {
  return { url: urls[0], urls, token, ca, source: `context ${name}` };
}

/** The gateway of this manager, whatever the environment says. */
export function managerGateway(): GatewayAddress {
  return readManagerFile(managerFile) ?? { url: defaultUrl, token: undefined, source: managerFile };
}

/** Undefined also for users other than root, who can't read it. */
function readManagerFile(path: string): GatewayAddress | undefined {
  if (!succeeds(() => accessSync(path, constants.R_OK))) return undefined;
  const {
    SKEIN_URL: url = defaultUrl,
    SKEIN_TOKEN: token,
    SKEIN_CA: ca,
  } = settingsIn(readText(path));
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

/** Also accepts addresses such as `localhost:8480`. */
export function gatewayUrl(text: string, source: string): string {
  const full = text.includes('://') ? text : `http://${text}`;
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
    places.push(join(at, '.skein'));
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
    const content = readJson(path) as Record<string, unknown> | null;
    const url = gatewayUrl(textOf(path, content, 'url') ?? defaultUrl, path);
    return { url, token: textOf(path, content, 'token'), source: path };
  } catch (cause) {
    if (isMissingFile(cause)) return undefined;
    throw new SkeinError('invalid_request', (cause as Error).message, {
      facts: { hint: 'Correct the file or delete it, or set both SKEIN_URL and SKEIN_TOKEN.' },
      cause,
    });
  }
}

function textOf(
  path: string,
  content: Record<string, unknown> | null,
  name: string,
): string | undefined {
  const value = content?.[name];
  if (typeof value === 'string') return given(value);
  if (content !== null && typeof content === 'object' && value === undefined) return undefined;
  throw fileError(path, undefined, `must be a JSON object with the string '${name}'`);
}
