// NATS, one consensus replica, ipam and registries in separate processes. The test simulates the agents and talks to all of them through
// NATS. It does not change the kernel.

import {
  agentStatusContract,
  heartbeatContract,
  programContract,
  hostProtocolVersion as protocolVersion,
  registerHostContract,
  type Reachability,
  type Share,
} from '@skein/contracts';
import { type Environment, ProcessCluster } from '@skein/harness';
import { Messenger } from '@skein/messaging';
import { KeptShare } from '@skein/share';

export class RegistryStack extends ProcessCluster {
  messenger!: Messenger;

  private constructor(private readonly environmentOf: (app: string) => Environment) {
    super();
  }

  static start(environmentOf: (app: string) => Environment = () => ({})): Promise<RegistryStack> {
    return new RegistryStack(environmentOf).setUp(async (stack) => {
      await stack.startNats();
      stack.messenger = await stack.connect();
      await stack.service('consensus', 'm1', { ...environmentOf('consensus'), SKEIN_VOTERS: 'm1' });
      await stack.service('ipam', 'ipam-1', environmentOf('ipam'));
      await stack.registry('registry-1');
    });
  }

  registry(id: string): Promise<void> {
    return this.service('registry', id, this.environmentOf('registry'));
  }

  async agent(id: string, number: number): Promise<SimulatedAgent> {
    const agent = new SimulatedAgent(id, number, this.natsUrl);
    this.beforeStop(() => agent.kill());
    await agent.start();
    return agent;
  }
}

/** Accepts pushes, registers and sends heartbeats like a real agent, but has no kernel. */
export class SimulatedAgent {
  readonly kept = new KeptShare();
  programmed = 0;
  pushes = 0;
  bootId = 'boot-1';
  /** Hosts that its gossip considers dead, and alive. */
  dead: string[] = [];
  alive: string[] = [];
  /** The reachability of other hosts that it reports. */
  reachability: Reachability[] = [];
  #messenger: Messenger | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(
    readonly id: string,
    readonly number: number,
    readonly natsUrl: string,
  ) {}

  async start(): Promise<void> {
    const messenger = await Messenger.connect({ servers: [this.natsUrl], name: this.id });
    this.#messenger = messenger;
    const instance = this.id;
    messenger.serve(
      programContract,
      (push) => {
        this.pushes += 1;
        const fits = push.kind === 'snapshot' || push.base === this.programmed;
        if (push.kind === 'snapshot') this.kept.replace(push.share);
        else if (fits) this.kept.apply(push.delta);
        if (fits) this.programmed = push.revision;
        return { ...this.#report(), snapshotWanted: !fits, faults: [] };
      },
      { instance },
    );
    messenger.serve(
      agentStatusContract,
      () => ({ ...this.#report(), networks: [], repairs: {}, members: [], rows: this.#rows() }),
      { instance },
    );
    await this.register();
    this.#timer = setInterval(() => void this.#beat(), 250);
  }

  /** Stops at once, like a crashed agent. */
  async kill(): Promise<void> {
    clearInterval(this.#timer);
    const messenger = this.#messenger;
    this.#messenger = undefined;
    await messenger?.drain();
  }

  async register(): Promise<void> {
    const { id, number, bootId } = this;
    await this.#messenger?.request(
      registerHostContract,
      {
        id,
        name: id,
        vtep: `192.0.2.${number}`,
        gossip: `192.0.2.${number}:7946`,
        underlayMtu: 1_500,
        bootId,
        protocolVersion,
      },
      { retryUnavailable: true, timeoutMs: 10_000 },
    );
  }

  get share(): Share {
    return this.kept.toShare();
  }

  async #beat(): Promise<void> {
    const { programmed, digest } = this.#report();
    const think = (state: 'dead' | 'alive', hosts: readonly string[]) =>
      hosts.map((each) => ({ host: each, state, incarnation: 1 }));
    const opinions = [...think('dead', this.dead), ...think('alive', this.alive)];
    const { id: host, bootId, reachability } = this;
    try {
      const reply = await this.#messenger?.request(
        heartbeatContract,
        { host, bootId, programmed, digest, repairs: {}, opinions, reachability, protocolVersion },
        { timeoutMs: 1_000 },
      );
      if (reply?.registerAgain) await this.register();
    } catch {
      // The next heartbeat tries again.
    }
  }

  #report() {
    const { id: host, bootId, programmed, kept } = this;
    return { host, bootId, programmed, digest: kept.digest };
  }

  #rows() {
    return this.share.endpoints
      .filter(({ host }) => host !== this.id)
      .flatMap(({ networkId, mac, addresses }) => [
        { networkId, kind: 'fdb' as const, key: mac, value: 'vxlan0' },
        ...addresses.map((address) => {
          const key = address.split('/')[0] ?? '';
          return { networkId, kind: 'neighbor' as const, key, value: mac };
        }),
      ]);
  }
}
