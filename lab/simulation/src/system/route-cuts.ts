// Three NATS servers, and cuts of the routes between them. Each program chooses its server with the
// production class. Ten seconds after a cut, each host must attach a container again.

import { elapsed, type Time } from '@skein/basics';
import { SkeinError } from '@skein/contracts';
import { ServerChoice, type Reach } from '@skein/messaging';
import type { Random } from '../random';
import type { SimulatedNats } from './simulated-nats';

export interface RouteCutOptions {
  readonly nats: SimulatedNats;
  readonly time: Time;
  readonly random: Random;
  /** The programs of the managers' machines. They are spread over the servers. */
  readonly services: readonly string[];
  readonly agents: readonly string[];
  /** Rejects if that host cannot attach a container. */
  readonly attach: (agent: string) => Promise<unknown>;
  readonly onPause: (message: string) => void;
  /** A planted fault: programs keep their servers. */
  readonly staysOnServer: boolean;
}

const servers = ['a', 'b', 'c'];
/** One link, or the port for routes of one server. TCP ends also if only one direction is cut. */
const shapes = [['ab'], ['ac'], ['bc'], ['ab', 'ac'], ['ab', 'bc'], ['ac', 'bc']];
/** Servers drop a route after three unanswered pings. */
const noticeMs = 4_000;
const promisedMs = 10_000;
const reconnectMs = 250;
const outageCodes = [
  'unavailable',
  'deadline_exceeded',
  'unknown_outcome',
  'no_leader',
  'host_down',
];

export class RouteCuts {
  /** The cuts after which all hosts were asked. */
  count = 0;
  readonly #serverOf = new Map<string, string>();
  #cut: readonly string[] = [];
  #noticed: readonly string[] = [];
  #isStopped = false;

  constructor(private readonly options: RouteCutOptions) {}

  async run(): Promise<void> {
    const { nats, time, random, services, agents } = this.options;
    nats.hasRoute = (one, other) =>
      this.#reach(this.#serverOf.get(one), this.#cut).includes(this.#serverOf.get(other) ?? '');
    for (const [at, name] of services.entries()) this.#follow(name, servers[at % servers.length]);
    for (const name of agents) this.#follow(name, undefined);
    while (!this.#isStopped) {
      this.#cut = random.pick(shapes);
      await elapsed(time, noticeMs);
      this.#noticed = this.#cut;
      await elapsed(time, promisedMs - noticeMs);
      await Promise.all(agents.map((agent) => this.#demandAttach(agent)));
      this.count += 1;
      this.#cut = this.#noticed = [];
      await elapsed(time, promisedMs);
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.options.nats.hasRoute = () => true;
  }

  async #demandAttach(agent: string): Promise<void> {
    const { attach, onPause } = this.options;
    const code = await attach(agent).then(
      () => '',
      (thrown: unknown) => SkeinError.from(thrown).code,
    );
    if (outageCodes.includes(code) && !this.#isStopped)
      onPause(`${agent} gets ${code} while the routes ${this.#cut.join()} are cut`);
  }

  #reach(server: string | undefined, cut: readonly string[]): Reach {
    return servers.filter((other) => !cut.includes([server, other].sort().join('')));
  }

  #follow(name: string, own: string | undefined): void {
    const { nats, time, random, staysOnServer } = this.options;
    const choice = new ServerChoice({
      time,
      isOwnAddress: async (server) => server === own,
      probe: async (server) => this.#reach(server, this.#noticed),
      isOneOfMany: own === undefined,
    });
    let server = choice.choose([own ?? random.pick(servers)]) ?? '';
    this.#serverOf.set(name, server);
    void choice.keep({
      isClosed: () => this.#isStopped || staysOnServer,
      servers: () => servers,
      current: () => ({ server, reach: this.#reach(server, this.#noticed) }),
      reconnect: async () => {
        server = choice.choose(servers) ?? '';
        this.#serverOf.set(name, server);
        nats.disconnect(name, reconnectMs);
      },
    });
  }
}
