// Chooses the NATS server of a process. A message crosses at most one route between servers, so
// two processes cannot talk while the route between their servers is cut. A process therefore
// leaves its server for one that has more routes. Among equals it prefers the server on its own
// machine, since the loss of another machine then does not interrupt it.

import type { Time } from '@skein/basics';

/** The servers that a server has routes to, and that server itself. */
export type Reach = readonly string[];

export interface ServerChoiceOptions {
  readonly time: Pick<Time, 'after'>;
  readonly isOwnAddress: (host: string) => Promise<boolean>;
  /** Signs in at this one server. Undefined if that fails. */
  readonly probe: (server: string) => Promise<Reach | undefined>;
  /**
   * The process talks only to the managers' services, which gather at a server that reaches most
   * others. It stays while its server does too, since thousands may probe at the same moment.
   */
  readonly isOneOfMany: boolean;
}

export interface ChosenConnection {
  isClosed(): boolean;
  servers(): readonly string[];
  /** Undefined while it is not connected, or does not know its server's routes. */
  current(): { readonly server: string; readonly reach: Reach } | undefined;
  /** `isUrgent`: pending replies may never come. */
  reconnect(isUrgent: boolean): Promise<void>;
}

const roundMs = 1_000;
/** Servers notice the loss or the return of another one up to two seconds apart. */
const roundsBeforeMove = 3;
/** While a manager is down, no server reaches all. So probes are rare after these first rounds. */
const eagerRounds = 6;
const lazyEveryRounds = 30;

export class ServerChoice {
  /** The servers that the own one has no route to, while this process avoids it for that reason. */
  missingRoutes: Reach = [];
  #next: string | undefined;
  #last: string | undefined;
  /** By the host of a server. */
  readonly #isOwn = new Map<string, boolean>();

  constructor(private readonly options: ServerChoiceOptions) {}

  /** To be called before the first attempt to connect. Takes `HOST:PORT`, also as a URL. */
  async learn(servers: readonly string[]): Promise<void> {
    for (const host of servers.length > 1 ? servers.map(hostOf) : [])
      if (!this.#isOwn.has(host)) this.#isOwn.set(host, await this.options.isOwnAddress(host));
  }

  /** For each attempt to connect. The pool may begin with the server that has just been silent. */
  choose(pool: readonly string[]): string | undefined {
    const wanted = this.#last === undefined ? this.#ownAmong(pool) : this.#next;
    this.#next = undefined;
    this.#last =
      pool.find((server) => server === wanted) ?? pool.find((server) => server !== this.#last);
    return this.#last;
  }

  /** Moves the connection to the best server, until it is closed. */
  async keep(connection: ChosenConnection): Promise<void> {
    let situation = '';
    let rounds = 0;
    let betterRounds = 0;
    while (!connection.isClosed()) {
      const pause = new Promise<void>((end) => void this.options.time.after(roundMs, end, true));
      const servers = connection.servers();
      await this.learn(servers);
      const current = connection.current();
      const found = JSON.stringify(current);
      rounds = found === situation ? rounds + 1 : 0;
      situation = found;
      const isEager = rounds < eagerRounds || rounds % lazyEveryRounds === 0 || betterRounds > 0;
      const better = current && (await this.#findBetter(servers, current, isEager));
      betterRounds = better === undefined ? 0 : betterRounds + 1;
      if (betterRounds === roundsBeforeMove) {
        betterRounds = 0;
        this.#next = better?.server;
        await connection.reconnect(better?.hasMoreRoutes === true);
      }
      await pause;
    }
  }

  async #findBetter(
    servers: readonly string[],
    { server: current, reach }: NonNullable<ReturnType<ChosenConnection['current']>>,
    isEager: boolean,
  ) {
    const own = this.#ownAmong(servers);
    const isEnough =
      this.options.isOneOfMany && own === undefined
        ? reach.length > servers.length / 2
        : reach.length >= servers.length;
    const candidates = servers.filter(
      (server) => server !== current && (server === own || (isEager && !isEnough)),
    );
    const probed = await Promise.all(
      candidates.map(async (server) => ({ server, reach: await this.options.probe(server) })),
    );
    const ofOwn = probed.find(({ server }) => server === own)?.reach ?? reach;
    const isOwnWorse = ofOwn.length < reach.length;
    this.missingRoutes = isOwnWorse ? reach.filter((server) => !ofOwn.includes(server)) : [];
    const [best] = probed
      .map((found) => ({ server: found.server, gain: (found.reach?.length ?? 0) - reach.length }))
      .filter(({ server, gain }) => (server === own ? gain >= 0 : gain > 0))
      .sort((a, b) => b.gain - a.gain || Number(b.server === own) - Number(a.server === own));
    return best && { server: best.server, hasMoreRoutes: best.gain > 0 };
  }

  /** Undefined if all are on this machine. */
  #ownAmong(servers: readonly string[]): string | undefined {
    const own = servers.filter((server) => this.#isOwn.get(hostOf(server)));
    return own.length < servers.length ? own[0] : undefined;
  }
}

export function hostOf(server: string): string {
  return server.replace(/^.*(\/\/|@)|:\d+$/g, '').replace(/^\[|\]$/g, '');
}
