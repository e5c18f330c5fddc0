// Keeps a process on the NATS server of its own host, if there is one. The loss of another host then does not interrupt it.

import { networkInterfaces } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { NatsConnection, Server } from '@nats-io/transport-node';

const tryEveryMs = 1_000;
/** A server that has just started needs a moment for its routes to the others. */
const answersBeforeReturn = 3;

export class OwnServer {
  #isNext = true;
  #known: { readonly pool: string; readonly listen: string | undefined } | undefined;

  /** `accepts`: whether the server at this address lets this process sign in. Never rejects. */
  constructor(private readonly accepts: (server: string) => Promise<boolean>) {}

  /** For each attempt to connect. Null: the next in the pool. */
  choose(pool: readonly Server[]): Server | null {
    const own = this.#isNext ? this.#in(pool) : undefined;
    this.#isNext = false;
    return own ?? null;
  }

  /** Returns to the server whenever it is back, until the connection is closed. */
  async keep(connection: NatsConnection, reconnect: () => Promise<void>): Promise<void> {
    for (
      let answers = 0;
      !connection.isClosed();
      await sleep(tryEveryMs, undefined, { ref: false })
    ) {
      const own = this.#in(connection.getServers());
      const isAway = own !== undefined && ![own.listen, ''].includes(connection.getServer());
      answers = isAway && (await this.accepts(own.listen)) ? answers + 1 : 0;
      if (answers < answersBeforeReturn) continue;
      answers = 0;
      this.#isNext = true;
      await reconnect();
    }
  }

  /** None if all are on this host. Only addresses are recognized, not names. */
  #in(pool: readonly Server[]): Server | undefined {
    if (pool.length < 2) return undefined;
    const text = String(pool.map(({ listen }) => listen).sort());
    if (this.#known?.pool !== text) {
      const addresses = ownAddresses();
      const own = pool.filter(({ hostname }) => addresses.includes(hostname));
      this.#known = { pool: text, listen: own.length < pool.length ? own[0]?.listen : undefined };
    }
    return pool.find(({ listen }) => listen === this.#known?.listen);
  }
}

function ownAddresses(): string[] {
  try {
    return Object.values(networkInterfaces()).flatMap((all = []) =>
      all.map(({ address }) => address),
    );
  } catch {
    return [];
  }
}
