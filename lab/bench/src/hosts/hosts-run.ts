// Measures one size of `bench hosts`. Each host has one endpoint in a wide network of up to 1,000 hosts, and the others in a network of
// ten hosts.

import { setTimeout as delay } from 'node:timers/promises';
import { createHostKey, hostInboxPrefix } from '@skein/authority';
import {
  clusterStatusContract,
  createJoinTokenContract,
  joinContract,
  replicaStatusContract,
  SkeinError,
  type ReplyOf,
} from '@skein/contracts';
import { managerProcess } from '@skein/local-cluster';
import { Messenger } from '@skein/messaging';
import { StoreClient } from '@skein/store-client';
import { systemTime } from '@skein/machine';
import { eventually } from '@skein/waiting';
import { spreadOf } from '../spread';
import { upkeepEvery, type MeasuredPlane } from './measured-plane';
import { hostIdOf, SimulatedHost } from './simulated-host';

export interface HostsRow {
  readonly hosts: number;
  readonly endpoints: number;
  /** By title, which ends with the unit. */
  readonly figures: Readonly<Record<string, number>>;
  /** What went wrong, such as hosts that were marked as down. */
  readonly faults: readonly string[];
}

export interface HostsRunOptions {
  readonly hosts: number;
  readonly quick: boolean;
  readonly progress: (text: string) => void;
}

export const hostsPerNetwork = 10;
const maxEndpointsPerHost = 50;
const maxEndpoints = 50_000;
/** A cluster can have 500 networks. */
const maxSmallNetworks = 499;
const wideNetwork = 'wide';
/** Filling it takes a time that grows with the square of its hosts. */
const maxWideHosts = 1_000;
const batchSize = 250;
/** Smaller, because each host that joins the network gets all of its endpoints and hosts. */
const wideBatchSize = 50;
const joinsAtOnce = 10;
const fillsAtOnce = 3;
const waitMs = 30_000;
const stepTimeoutMs = 120_000;

export class HostsRun {
  readonly #ids: readonly string[];
  readonly #hosts: SimulatedHost[] = [];
  readonly #figures: Record<string, number> = {};
  readonly #faults: string[] = [];
  #attached = 0;
  #behind = 0;

  constructor(
    private readonly plane: MeasuredPlane,
    private readonly messenger: Messenger,
    private readonly options: HostsRunOptions,
  ) {
    this.#ids = Array.from({ length: options.hosts }, (_, index) => hostIdOf(index));
  }

  async run(): Promise<HostsRow> {
    const { plane } = this;
    const managers = plane.layout.managers.map(managerProcess);
    const wideId = await this.#createNetwork(wideNetwork, '10.0.0.0/16');
    const startedAt = Date.now();
    await this.#timed('all hosts join', () => this.#join(wideId));
    await this.#timed('fill the small networks', () =>
      inParallel(fillsAtOnce, (first) => this.#fillSmallNetworks(first)),
    );
    await this.#timed('fill the wide network', () =>
      this.#fill(wideNetwork, this.#ids.slice(0, maxWideHosts), wideBatchSize),
    );
    const endpoints = this.#attached;
    await this.#idle();
    await this.#attaches('network of 10 hosts', 'small-0');
    await this.#attaches('wide network', wideNetwork);
    await this.#lists();
    await this.#snapshots();
    this.#notePause('registry', ['registry'], startedAt);
    await this.#restartRegistry();
    this.#notePause('managers', managers, startedAt);
    await this.#restartFollower();
    await this.#check();
    return { hosts: this.#ids.length, endpoints, figures: this.#figures, faults: this.#faults };
  }

  async stop(): Promise<void> {
    await Promise.all(this.#hosts.map((host) => host.stop()));
  }

  async #join(wideId: string): Promise<void> {
    const servers = [this.plane.layout.natsUrl];
    const joining = await this.plane.connectAs('join');
    const joinFrom = async (first: number): Promise<void> => {
      const { token } = await repeated(() =>
        this.messenger.request(createJoinTokenContract, { uses: 1_000 }),
      );
      for (let index = first; index < this.#ids.length; index += joinsAtOnce) {
        const name = hostIdOf(index);
        const { seed, publicKey } = createHostKey();
        const { jwt } = await repeated(() =>
          joining.request(joinContract, { token, host: name, publicKey }),
        );
        const identity = {
          credentials: { jwt: () => jwt, seed },
          inboxPrefix: hostInboxPrefix(name),
          listing: { version: '0.0.0', description: 'simulated host', instanceId: name },
        };
        const host = new SimulatedHost(
          index,
          await Messenger.connect({ servers, name, ...identity }),
        );
        this.#hosts.push(host);
        host.reach(this.#ids, wideId);
        await host.start();
      }
    };
    await inParallel(joinsAtOnce, joinFrom);
    await joining.drain();
  }

  async #fillSmallNetworks(first: number): Promise<void> {
    const count = Math.min(maxSmallNetworks, this.#ids.length / hostsPerNetwork);
    const endpointsPerHost = Math.min(maxEndpointsPerHost, maxEndpoints / this.#ids.length);
    for (let index = first; index < count; index += fillsAtOnce) {
      const name = `small-${index}`;
      await this.#createNetwork(name, `10.${1 + (index >> 6)}.${(index & 63) * 4}.0/22`);
      const hosts = this.#ids.slice(index * hostsPerNetwork, (index + 1) * hostsPerNetwork);
      const placement = Array.from({ length: endpointsPerHost - 1 }, () => hosts).flat();
      await this.#fill(name, placement, batchSize);
    }
  }

  async #idle(): Promise<void> {
    const { plane } = this;
    const idleMs = this.options.quick ? 500 : 20_000;
    await delay(idleMs / 2);
    const leader = managerProcess(await this.#leader());
    const processes = Object.entries({ registry: 'registry', leader, ipam: 'ipam', NATS: 'nats' });
    const before = processes.map(([, name]) => plane.cpuMs(name));
    const own = process.cpuUsage();
    await delay(idleMs);
    for (const [at, [title, name]] of processes.entries()) {
      const ms = plane.cpuMs(name) - (before[at] ?? 0);
      this.#note(`idle ${title}, % of a core`, (ms * 100) / idleMs);
    }
    const { user, system } = process.cpuUsage(own);
    this.#note('idle simulated hosts, % of a core', (user + system) / 10 / idleMs);
    for (const [title, name] of processes)
      this.#note(`memory of ${title}, MiB`, plane.pssMib(name));
  }

  /** An attach is answered when all hosts of the network have confirmed it, so its time includes the fan-out. */
  async #attaches(title: string, network: string): Promise<void> {
    const times: number[] = [];
    const cpuBefore = this.plane.cpuMs('registry');
    while (times.length < (this.options.quick ? 3 : 21)) {
      const startedAt = performance.now();
      await this.#attach(network, [hostIdOf(times.length % hostsPerNetwork)]);
      times.push(performance.now() - startedAt);
    }
    const cpuMs = (this.plane.cpuMs('registry') - cpuBefore) / times.length;
    this.#note(`attach, ${title}, median ms`, spreadOf(times)?.median ?? 0);
    this.#note(`attach, ${title}, slowest ms`, Math.max(...times));
    this.#note(`attach, ${title}, registry's CPU ms`, cpuMs);
  }

  async #lists(): Promise<void> {
    for (const path of ['/v1/hosts?limit=1000', '/v1/reachability']) {
      const startedAt = performance.now();
      await this.plane.ask('GET', path).catch((thrown: unknown) => {
        this.#faults.push(`GET ${path}: ${SkeinError.from(thrown).message}`);
      });
      this.#note(`GET ${path}, ms`, performance.now() - startedAt);
    }
  }

  /** Writes until the history of all attaches is compacted and each manager has a snapshot with all endpoints. */
  async #snapshots(): Promise<void> {
    const store = StoreClient.connect(this.messenger);
    const write = (): Promise<unknown> => repeated(() => store.put({ key: 'bench', value: 'x' }));
    const { commitIndex } = await this.#status(await this.#leader());
    await Promise.all(Array.from({ length: 2 * upkeepEvery }, write));
    let bytes = 0;
    for (const manager of this.plane.layout.managers) {
      await eventually(async () => {
        for (let count = 0; count < 20; count += 1) await write();
        const snapshot = this.plane.lastSnapshot(managerProcess(manager));
        bytes = snapshot.bytes;
        return snapshot.index >= commitIndex;
      }, stepTimeoutMs);
    }
    store.close();
    this.#note('snapshot, MiB', bytes / 1_048_576);
  }

  async #restartRegistry(): Promise<void> {
    const snapshotsBefore = this.#sum(({ snapshots }) => snapshots);
    await this.#restart('the registry', 'registry', async () => {
      const startedAt = systemTime.monotonicMs();
      await eventually(
        () => this.#hosts.every(({ leasedAt }) => leasedAt > startedAt),
        stepTimeoutMs,
      );
      await this.#attach(wideNetwork, [hostIdOf(0)]);
    });
    const sent = this.#sum(({ snapshots }) => snapshots) - snapshotsBefore;
    this.#note('restart of the registry, shares sent again', sent);
  }

  async #restartFollower(): Promise<void> {
    const leader = await this.#leader();
    const follower = this.plane.layout.managers.find((id) => id !== leader) ?? '';
    const { commitIndex } = await this.#status(leader);
    await this.#restart('a follower', managerProcess(follower), () =>
      eventually(
        async () => (await this.#status(follower)).appliedIndex >= commitIndex,
        stepTimeoutMs,
      ),
    );
  }

  async #restart(title: string, name: string, worksAgain: () => Promise<unknown>): Promise<void> {
    await this.plane.terminate(name);
    const startedAt = performance.now();
    await Promise.all([this.plane.restart(name), worksAgain()]);
    this.#note(`restart of ${title}, s`, (performance.now() - startedAt) / 1_000);
    this.#note(`restart of ${title}, its CPU s`, this.plane.cpuMs(name) / 1_000);
  }

  async #check(): Promise<void> {
    const { networks } = await repeated(() =>
      this.plane.ask<{ networks: { endpoints: number }[] }>('GET', '/v1/networks?limit=1000'),
    );
    const known = networks.reduce((sum, { endpoints }) => sum + endpoints, 0);
    const counts = {
      'endpoints missing': this.#attached - known,
      'hosts marked as down': this.#sum(({ registrations }) => registrations - 1),
      'pushes refused by hosts': this.#sum(({ refusals }) => refusals),
      'hosts behind in answers to attaches': this.#behind,
    };
    for (const [what, count] of Object.entries(counts)) {
      if (count !== 0) this.#faults.push(`${what}: ${count}`);
    }
  }

  async #createNetwork(name: string, cidr: string): Promise<string> {
    await this.#create('/v1/networks', { name, subnets: [{ cidr }] });
    return (await repeated(() => this.plane.ask<{ id: string }>('GET', `/v1/networks/${name}`))).id;
  }

  async #fill(network: string, hosts: readonly string[], size: number): Promise<void> {
    for (let from = 0; from < hosts.length; from += size) {
      await this.#attach(network, hosts.slice(from, from + size));
    }
  }

  async #attach(network: string, hosts: readonly string[]): Promise<void> {
    const endpoints = hosts.map((host) => ({ host, name: `e${(this.#attached += 1)}` }));
    const path = `/v1/networks/${network}/endpoints:batch?wait=${waitMs}`;
    const reply = await this.#create<{ behind: string[] }>(path, { endpoints });
    this.#behind += reply?.behind.length ?? 0;
  }

  /** Names are unique here, so a taken name belongs to an earlier attempt whose answer was lost. */
  #create<Reply>(path: string, body: object): Promise<Reply | undefined> {
    return repeated(() => this.plane.ask<Reply>('POST', path, body)).catch((thrown: unknown) => {
      if (!SkeinError.from(thrown).code.endsWith('_name_taken')) throw thrown;
      return undefined;
    });
  }

  async #leader(): Promise<string> {
    return (await repeated(() => this.messenger.request(clusterStatusContract, {}))).replicaId;
  }

  #status(instance: string): Promise<ReplyOf<typeof replicaStatusContract>> {
    return repeated(() => this.messenger.request(replicaStatusContract, {}, { instance }));
  }

  #sum(countOf: (host: SimulatedHost) => number): number {
    return this.#hosts.reduce((sum, host) => sum + countOf(host), 0);
  }

  async #timed(title: string, step: () => Promise<void>): Promise<void> {
    const [startedAt, cpuBefore] = [performance.now(), this.plane.cpuMs('registry')];
    await step();
    this.#note(`${title}, s`, (performance.now() - startedAt) / 1_000);
    this.#note(`${title}, registry's CPU s`, (this.plane.cpuMs('registry') - cpuBefore) / 1_000);
  }

  #notePause(title: string, processes: readonly string[], since: number): void {
    const { cpuMs, wallMs } = this.plane.longestPause(processes, since);
    this.#note(`longest pause of the ${title}, CPU ms`, cpuMs);
    this.#note(`longest pause of the ${title}, wall ms`, wallMs);
  }

  #note(title: string, value: number): void {
    this.#figures[title] = value;
    this.options.progress(`${this.#ids.length} hosts: ${title}: ${value.toFixed(1)}`);
  }
}

async function inParallel(count: number, work: (index: number) => Promise<void>): Promise<void> {
  await Promise.all(Array.from({ length: count }, (_, index) => work(index)));
}

/** Repeats a request while it fails with an error that a busy machine or a restart causes. */
async function repeated<Reply>(request: () => Promise<Reply>): Promise<Reply> {
  const deadline = performance.now() + stepTimeoutMs;
  for (;;) {
    try {
      return await request();
    } catch (thrown) {
      const { code, retryable } = SkeinError.from(thrown);
      const isPassing = retryable || code === 'unknown_outcome' || code === 'host_not_up';
      if (!isPassing || performance.now() > deadline) throw thrown;
      await delay(50);
    }
  }
}
