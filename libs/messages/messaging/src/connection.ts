// Opens the connection to NATS and reports changes of its status. The first connect is retried until a timeout, later ones without a limit.

import type { Socket } from 'node:net';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import {
  connect,
  errors,
  type NatsConnection,
  type Server,
  type TlsOptions,
} from '@nats-io/transport-node';
import { SkeinError, withRetry } from '@skein/contracts';
import { readCertificates } from '@skein/machine';
import { Deadline } from './deadline';
import type { Logger } from './logger';
import { hostOf, type Reach, type ServerChoice } from './server-choice';
import { ServerRoutes } from './server-routes';
import { signIn } from './sign-in';
import {
  defaultConnectTimeoutMs,
  pingIntervalMs,
  reconnectWaitMs,
  type NatsSettings,
} from './settings';

export async function openConnection(
  settings: NatsSettings,
  logger: Logger,
  choice: ServerChoice,
): Promise<NatsConnection> {
  // Read once here: within a connection, its error would look like a server that does not answer.
  if (settings.caFile !== undefined) readAuthority(settings.caFile);
  const timeoutMs = settings.connectTimeoutMs ?? defaultConnectTimeoutMs;
  const deadline = Deadline.after(timeoutMs);
  let isLogged = false;
  let refusals = 0;
  await choice.learn(settings.servers);
  const attempt = async (): Promise<NatsConnection> => {
    const connection = await connect({
      ...connectOptions(settings, deadline),
      reconnectToServer: (pool) => {
        const listed = pool.filter(isListed);
        const chosen = choice.choose(listed.map(({ listen }) => listen));
        return listed.find(({ listen }) => listen === chosen) ?? listed[0] ?? null;
      },
    });
    // The client forgets the servers that it has tried in vain before its first connection.
    connection.setServers([...settings.servers]);
    return connection;
  };
  try {
    return await withRetry(attempt, {
      mayRepeat: ({ cause }) => {
        // A server that reloads its configuration may refuse a client that is signing in, so only the second refusal is final.
        if (isRefusal(cause)) return (refusals += 1) < 2;
        if (!isLogged)
          logger.info({ servers: settings.servers, reason: reasonOf(cause) }, 'waiting for NATS');
        isLogged = true;
        return true;
      },
      pause,
      remainingMs: () => deadline.remainingMs(),
      pauses: reconnectWaitMs,
    });
  } catch (cause) {
    if (isRefusal(cause)) {
      throw new SkeinError('unauthenticated', 'NATS rejected the user, password or credentials', {
        cause,
      });
    }
    const facts = { servers: settings.servers, timeoutMs, reason: reasonOf(cause) };
    throw new SkeinError('unavailable', 'NATS does not answer', { facts, cause });
  }
}

/**
 * The client adds each advertised server to its pool. A host may not reach those addresses, or not
 * find them in the certificate, so only the listed servers are used.
 */
const isListed = ({ gossiped }: Server): boolean => !gossiped;

export const listedServers = (connection: NatsConnection): string[] =>
  connection
    .getServers()
    .filter(isListed)
    .map(({ listen }) => listen);

/**
 * Adds the servers of the managers that were promoted after this process had started, and returns
 * all. The current server names itself too, perhaps by another address than the listed one.
 */
export function learnServers(
  connection: NatsConnection,
  advertised: readonly string[] = [],
): string[] {
  const listed = listedServers(connection);
  const { host = '' } = connection.info ?? {};
  if (advertised.length <= listed.length) return listed;
  const added = advertised.filter((server) => !listed.includes(server) && hostOf(server) !== host);
  if (added.length > 0) connection.setServers([...listed, ...added]);
  return [...listed, ...added];
}

/** Undefined unless this one server lets the process sign in. */
export async function probe(settings: NatsSettings, server: string): Promise<Reach | undefined> {
  try {
    const options = connectOptions(
      { ...settings, servers: [server] },
      Deadline.after(pingIntervalMs),
    );
    const connection = await connect({ ...options, reconnect: false });
    const routes = new ServerRoutes(connection);
    await routes.learn();
    const { reach } = routes;
    await connection.close();
    return reach;
  } catch {
    return undefined;
  }
}

const readAuthority = (caFile: string): string => readCertificates(caFile, 'SKEIN_NATS_CA');

const reasonOf = (cause: unknown): string =>
  cause instanceof Error ? cause.message : String(cause);

/** A busy server may close a connection before it has read the credentials. This is no refusal. */
export function isRefusal(cause: unknown): boolean {
  return cause instanceof errors.AuthorizationError && !/timeout/i.test(cause.message);
}

function connectOptions(settings: NatsSettings, deadline: Deadline): Parameters<typeof connect>[0] {
  const { credentials, caFile } = settings;
  return {
    servers: [...settings.servers],
    name: settings.name,
    ...(settings.user === undefined ? {} : { user: settings.user, pass: settings.password ?? '' }),
    ...(credentials === undefined ? {} : { authenticator: signIn(credentials) }),
    ...(caFile === undefined ? {} : { tls: tlsOptions(caFile) }),
    ...(settings.inboxPrefix === undefined ? {} : { inboxPrefix: settings.inboxPrefix }),
    timeout: Math.max(100, Math.min(5_000, deadline.remainingMs())),
    maxReconnectAttempts: -1,
    ignoreAuthErrorAbort: true,
    reconnectDelayHandler: () => jitter(reconnectWaitMs),
    noAsyncTraces: true,
  };
}

/** Type of `this`: the options of the checked connection, as Node passes them. */
interface CheckedConnection {
  readonly servername?: string;
  readonly socket?: Socket;
}

/**
 * If a server's address is configured instead of its name, its certificate must be for that address. nats.js leaves this check to Node,
 * which would expect `localhost`.
 */
function tlsOptions(caFile: string): TlsOptions {
  const options = {
    /** Read for each connection, since the file may have been renewed. */
    get ca() {
      return readAuthority(caFile);
    },
    checkServerIdentity(this: CheckedConnection, name: string, certificate: PeerCertificate) {
      const address = this.servername ? undefined : this.socket?.remoteAddress;
      return checkServerIdentity(address ?? name, certificate);
    },
  };
  return options;
}

export type ConnectionStatus = 'connected' | 'disconnected' | 'closed';

/** Calls back at each change until the connection is closed. */
export async function followStatus(
  connection: NatsConnection,
  logger: Logger,
  changed: (status: ConnectionStatus) => void,
): Promise<void> {
  let logged = '';
  for await (const status of connection.status()) {
    if (status.type === 'disconnect') {
      logger.warn({ server: status.server }, 'NATS connection lost');
      changed('disconnected');
    } else if (status.type === 'reconnect') {
      logger.info({ server: status.server }, 'NATS connection restored');
      logged = '';
      changed('connected');
    } else if (status.type === 'error' && status.error.message !== logged) {
      // An error that is repeated with each attempt to reconnect is logged once.
      logged = status.error.message;
      logger.error({ error: logged }, 'NATS reported an error');
    }
  }
  changed('closed');
}

export function jitter(range: { readonly from: number; readonly to: number }): number {
  return range.from + Math.random() * (range.to - range.from);
}

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
