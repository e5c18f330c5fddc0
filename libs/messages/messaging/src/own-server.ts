// Keeps a process on the NATS server of its own host, if there is one. The loss of another host then does not interrupt it.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { isIP } from 'node:net';
import type { NatsConnection, Server } from '@nats-io/transport-node';
import { systemTime } from '@skein/machine';

const tryEveryMs = 1_000;
/** A server that has just started needs a moment for its routes to the others. */
const answersBeforeReturn = 3;

const nextTry = (): Promise<void> =>
  new Promise((resolve) => systemTime.after(tryEveryMs, resolve, true));

export class OwnServer {
  #isNext = true;
  #last: string | undefined;
  /** By the host of a server. */
  readonly #isOwn = new Map<string, boolean>();

  /** `accepts`: whether the server at this address lets this process sign in. Never rejects. */
  constructor(private readonly accepts: (server: string) => Promise<boolean>) {}

  /** To be called before the first attempt to connect. */
  async learn(servers: readonly string[]): Promise<void> {
    for (const server of servers.length > 1 ? servers : []) {
      const host = server.replace(/^.*(\/\/|@)|:\d+$/g, '').replace(/^\[|\]$/g, '');
      if (!this.#isOwn.has(host)) this.#isOwn.set(host, await isOwnAddress(host));
    }
  }

  /** For each attempt to connect. The pool begins with the server whose turn it is, which may be the one that has just been silent. */
  choose(pool: readonly Server[]): Server | null {
    const own = this.#isNext ? this.#in(pool) : undefined;
    const chosen = own ?? pool.find(({ listen }) => listen !== this.#last) ?? null;
    this.#isNext = false;
    this.#last = chosen?.listen;
    return chosen;
  }

  /** Returns to the server whenever it is back, until the connection is closed. */
  async keep(connection: NatsConnection, reconnect: () => Promise<void>): Promise<void> {
    for (let answers = 0; !connection.isClosed(); await nextTry()) {
      await this.learn(connection.getServers().map(({ listen }) => listen));
      const own = this.#in(connection.getServers());
      const isAway = own !== undefined && ![own.listen, ''].includes(connection.getServer());
      answers = isAway && (await this.accepts(own.listen)) ? answers + 1 : 0;
      if (answers < answersBeforeReturn) continue;
      answers = 0;
      this.#isNext = true;
      await reconnect();
    }
  }

  /** None if all are on this host. */
  #in(pool: readonly Server[]): Server | undefined {
    const own = pool.filter(({ hostname }) => this.#isOwn.get(hostname));
    return own.length < pool.length ? own[0] : undefined;
  }
}

/** Whether the kernel would send from the same address. Nothing is sent. The units of services forbid netlink, which lists addresses. */
async function isOwnAddress(host: string): Promise<boolean> {
  if (isIP(host) === 0) return false;
  const socket = createSocket(isIP(host) === 6 ? 'udp6' : 'udp4');
  try {
    socket.connect(9, host);
    await once(socket, 'connect');
    return socket.address().address === socket.remoteAddress().address;
  } catch {
    return false;
  } finally {
    socket.close();
  }
}
