// skein forward: listens on this machine's loopback addresses, and carries each connection to a service or a container.

import { once } from 'node:events';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { forwardLimits } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { cutOff, expectBulkData, stdout } from '@skein/machine';
import { pause } from '../framework/interrupt';
import { invalidField } from '../framework/invalid-field';
import type { Session } from '../framework/session';
import { patiently } from './remote-connection';
import { carry } from './tunnel';

export interface PortPair {
  /** 0: any free port. */
  readonly local: number;
  readonly remote: number;
}

/** How soon the command notices a revoked token while it has no connection. */
const tokenCheckMs = 5_000;

/** `5432`, `15432:5432`, or `:5432` for any free local port. */
export function parsePortPair(text: string): PortPair {
  const match = /^(?:(\d{0,5})\s*:\s*)?(\d{1,5})(?:\/tcp)?$/i.exec(text.trim());
  const remote = Number(match?.[2]);
  const local = Number(match?.[1] ?? remote);
  if (remote >= 1 && Math.max(local, remote) <= 65_535) return { local, remote };
  throw invalidField(
    'port',
    `expected a TCP port, such as 5432, or LOCAL:REMOTE, such as 15432:5432; got '${text}'`,
  );
}

export async function forward(
  session: Session,
  network: string,
  target: string,
  ports: readonly string[],
): Promise<void> {
  const { api, out } = session;
  const pairs = ports.map(parsePortPair);
  const open = (port: number, dryRun?: true) =>
    api.post('/v1/networks/{network}/forwards', { target, port, dryRun }, { network });
  for (const { remote } of pairs) await open(remote, true);
  expectBulkData();
  const stop = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => stop.abort());
  const report = (event: object, text: string): void =>
    out.json ? stdout.line(JSON.stringify(event)) : out.line(text);
  const sockets = new Set<Socket>();

  const accept = async (socket: Socket, port: number): Promise<void> => {
    sockets.add(socket.on('error', () => undefined));
    try {
      const opened = await patiently(() => open(port), stop.signal);
      const { endpoint, host } = opened;
      report(
        { event: 'connected', endpoint, host, port },
        `connected to ${endpoint} on ${host}, port ${port}`,
      );
      await carry(api, socket, opened);
    } catch (thrown) {
      const error = SkeinError.from(thrown);
      report({ event: 'failed', port, error: error.toBody() }, `port ${port}: ${error.message}`);
      cutOff(socket);
      if (error.code === 'unauthenticated') stop.abort(error);
    } finally {
      sockets.delete(socket);
    }
  };

  const servers: Server[] = [];
  try {
    for (const { local, remote } of pairs) {
      const port = await listen(servers, local, (socket) => void accept(socket, remote));
      const text = `forwarding localhost:${port} to ${target}:${remote} on ${network}`;
      report({ event: 'listening', local: port, port: remote }, text);
    }
    out.note('Press Ctrl-C to stop.');
    await whileTokenIsValid(session, stop);
  } finally {
    for (const server of servers) server.close();
    for (const socket of sockets) cutOff(socket);
  }
}

/** Adds a server for each family, since `localhost` may mean either. Returns their port. */
async function listen(
  servers: Server[],
  wanted: number,
  accept: (socket: Socket) => void,
): Promise<number> {
  let port = wanted;
  for (const host of ['127.0.0.1', '::1']) {
    const highWaterMark = forwardLimits.requestBytes;
    const server = createServer({ allowHalfOpen: true, noDelay: true, highWaterMark }, accept);
    try {
      await once(server.listen({ host, port }), 'listening');
    } catch (cause) {
      const { code } = cause as NodeJS.ErrnoException;
      // This machine has no IPv6.
      if (host === '::1' && code !== 'EADDRINUSE') continue;
      const hint = 'Choose another local port, as in 15432:5432.';
      const message = `Cannot listen on port ${port} of this machine`;
      throw new SkeinError('port_in_use', message, { facts: { hint }, cause });
    }
    servers.push(server);
    ({ port } = server.address() as AddressInfo);
  }
  return port;
}

/** Resolves when the command is stopped. Rejects if the token has been revoked, or has expired. */
async function whileTokenIsValid({ api }: Session, stop: AbortController): Promise<void> {
  const { signal } = stop;
  while (!signal.aborted) {
    await api.ask('/v1/tokens/self', {}, tokenCheckMs, signal).catch((thrown: unknown) => {
      if (SkeinError.from(thrown).code === 'unauthenticated') stop.abort(thrown);
    });
    await pause(tokenCheckMs, signal);
  }
  if (signal.reason instanceof SkeinError) throw signal.reason;
}
