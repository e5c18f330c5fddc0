// Counts the work when a host joins an encrypted network, and when it rotates its key. The registry's domain runs on a store in memory.
// Hosts confirm each push; the joining host and one of its peers also plan their tunnels and derive their kernel objects.

import { planTunnel, ShareIntake } from '@skein/agent';
import type { Time } from '@skein/basics';
import { hostProtocolVersion, keys, storedNetwork, type KeyValue } from '@skein/contracts';
import type { Peer } from '@skein/kernel';
import { Deadline, silentLogger as logger } from '@skein/messaging';
import { domainOf, FreshView, type DomainOptions, type Program } from '@skein/registry';
import { defaultTunnelPort as port } from '@skein/share';
import { DesiredState, type TunnelPlan } from '@skein/dataplane';
import { Random } from './random';
import { keyOf } from './system/host-tunnel';

export interface Work {
  writes: number;
  /** Hosts that were sent anything, the items that they got, and the peers that were asked to confirm. */
  hosts: number;
  items: number;
  asked: number;
  /** Changes of the kernel of the host itself, and of each peer. */
  ownChanges: number;
  peerChanges: number;
}

export interface TunnelWork {
  readonly hosts: number;
  readonly peers: number;
  readonly join: Work;
  readonly rotate: Work;
}

const [subject, observedPeer] = ['h0', 'h1'];
const created = { request: 'bench', at: 0 };
const noWork = (): Work => ({
  writes: 0,
  hosts: 0,
  items: 0,
  asked: 0,
  ownChanges: 0,
  peerChanges: 0,
});

/** All hosts are in encrypted networks of `networkSize` hosts. */
export async function countTunnelWork(
  { hosts, networkSize }: { hosts: number; networkSize: number },
  time: Time,
): Promise<TunnelWork> {
  const world = new CountingWorld(time);
  const random = new Random(1);
  const first = { publicKey: keyOf(random), slot: 0 } as const;
  const second = { publicKey: keyOf(random), slot: 1 } as const;
  const records = Array.from({ length: hosts }, (_, at) => recordsOf(at, networkSize, random));
  await world.start(
    records.flatMap(({ network, host, endpoint }, at) => [
      ...(at % networkSize === 0 ? [network] : []),
      ...(at === 0 ? [host] : [host, endpoint]),
    ]),
  );
  const { hostKeys, view } = world.domain;
  const context = { requestId: 'bench', deadline: Deadline.after(600_000), subject: '' };
  const join = await world.count(async () => {
    world.write(records.slice(0, 1).map(({ endpoint }) => endpoint));
    await world.settled();
    await hostKeys.publish({ host: subject, port, keys: [first], replaces: [] }, context);
  });
  const rotate = await world.count(async () => {
    await hostKeys.markDue([subject]);
    await world.settled();
    const withdrawn = new Promise<void>((resolve) =>
      view.onChange(() => void (view.state.host(subject)?.tunnel?.keys.length === 1 && resolve())),
    );
    const request = { host: subject, port, keys: [first, second], replaces: [first.publicKey] };
    await Promise.all([hostKeys.publish(request, context), withdrawn]);
  });
  world.domain.keyRotation.stop();
  world.domain.feeds.stop();
  return { hosts, peers: networkSize - 1, join, rotate };
}

type Stored = readonly [key: string, record: object];

function recordsOf(at: number, networkSize: number, random: Random) {
  const [id, number] = [`h${at}`, Math.floor(at / networkSize)];
  const [networkId, octets] = [`n${number}`, [(at + 2) >> 8, (at + 2) & 255]];
  const vtep = `198.18.${octets.join('.')}`;
  const tunnel = { port, keys: [{ publicKey: keyOf(random), slot: 0, since: 0 }] };
  const network = storedNetwork({
    id: networkId,
    name: networkId,
    vni: number + 1,
    labels: {},
    created,
    encrypted: true,
    attachable: true,
    internal: false,
    multicast: false,
    onHostLoss: 'keep' as const,
    subnets: [{ cidr: '10.0.0.0/16', gateway: '10.0.0.1', reserved: {} }],
  });
  const host = {
    id,
    name: id,
    vtep,
    gossip: '',
    underlayMtu: 1_500,
    bootId: 'b',
    epoch: 1,
    labels: {},
    state: 'up',
    since: 0,
    features: ['encryption'],
    protocolVersion: hostProtocolVersion,
    ...(id !== subject && { tunnel }),
  };
  const endpoint = {
    id,
    networkId,
    host: id,
    name: id,
    aliases: [],
    labels: {},
    created,
    addresses: [`10.0.${octets.join('.')}/16`],
    mac: `02:42:0a:00:${octets.map((each) => each.toString(16).padStart(2, '0')).join(':')}`,
  };
  return {
    network: [keys.network(networkId), network] as Stored,
    host: [keys.host(id), host] as Stored,
    endpoint: [keys.endpoint(networkId, id), endpoint] as Stored,
  };
}

class CountingWorld {
  readonly domain: ReturnType<typeof domainOf>;
  private readonly agents = new Map(
    [subject, observedPeer].map((id) => [id, new CountingAgent(id)]),
  );
  private work = noWork();
  private pushed = new Set<string>();

  constructor(time: Time) {
    const txn = async ({ success = [] }: Parameters<DomainOptions['store']['txn']>[0]) => {
      const puts = success.flatMap((each) => (each.type === 'put' ? [each] : []));
      this.write(puts.map(({ key, value }) => [key, JSON.parse(value) as object]));
      return { succeeded: true, revision: this.domain.view.revision };
    };
    const request = async (_: unknown, __: unknown, { instance }: { instance: string }) => {
      if (instance !== subject) this.work.asked += 1;
      return { usesOldKeyWith: [], unreached: [] };
    };
    const store = { txn } as unknown as DomainOptions['store'];
    const dependencies = { config: { holdDownMs: 0, tunnelKeyMaxAgeMs: 0 }, store, time, logger };
    const ports = {
      messenger: { request },
      program: this.program,
      view: new FreshView(dependencies),
    };
    this.domain = domainOf({ ...dependencies, ...ports } as unknown as DomainOptions, () => ({
      key: 'fence',
      target: 'version',
      operator: '=',
      value: 0,
    }));
  }

  /** Hosts that keep no share confirm theirs by a heartbeat. */
  async start(records: readonly Stored[]): Promise<void> {
    const { view, feeds, keyRotation } = this.domain;
    view.reset(
      1,
      records.map((each) => kvOf(each, 1)),
    );
    feeds.start();
    keyRotation.start();
    for (const { id } of view.state.hosts()) {
      const programmed = { revision: 1, digest: view.state.digestOf(id) };
      if (this.agents.has(id)) feeds.feed(id)?.begin();
      else feeds.feed(id)?.heartbeat(programmed);
    }
    await this.settled();
  }

  write(records: readonly Stored[]): void {
    const revision = this.domain.view.revision + 1;
    const events = records.map((each) => ({ type: 'put' as const, kv: kvOf(each, revision) }));
    this.work.writes += records.length;
    this.domain.view.advance([{ revision, at: 0, events }]);
  }

  async settled(): Promise<void> {
    const { view, feeds } = this.domain;
    const all = view.state
      .hosts()
      .flatMap(({ id }) => feeds.feed(id)?.waitFor(view.revision, 600_000) ?? []);
    await Promise.all(all);
  }

  async count(change: () => Promise<void>): Promise<Work> {
    [this.work, this.pushed] = [noWork(), new Set()];
    await change();
    await this.settled();
    return { ...this.work, hosts: this.pushed.size };
  }

  private readonly program: Program = async (host, push) => {
    const lists = push.kind === 'snapshot' ? [push.share] : [push.delta.put, push.delta.removed];
    this.work.items += lists.flatMap((each) => Object.values(each).flat()).length;
    this.pushed.add(host);
    const changes = this.agents.get(host)?.take(push) ?? 0;
    this.work[host === subject ? 'ownChanges' : 'peerChanges'] += changes;
    const { revision: programmed, digest } = push;
    return { host, bootId: 'b', programmed, digest, snapshotWanted: false, faults: [] };
  };
}

class CountingAgent {
  private readonly intake = new ShareIntake();
  private readonly desired: DesiredState;
  private plan: TunnelPlan | undefined;

  constructor(private readonly self: string) {
    const settings = { self, vtep: '198.18.0.1', vxlanPort: 4_789, netnsPrefix: 'skein-' };
    this.desired = new DesiredState(settings);
  }

  /** Returns the number of changes of its kernel, with those that follow the handshakes. */
  take(push: Parameters<Program>[1]): number {
    if (!this.intake.take(push as Parameters<ShareIntake['take']>[0]))
      throw new Error(`${this.self} has refused its share`);
    const withoutHandshakes = this.program();
    return withoutHandshakes + this.program();
  }

  /** Each peer that the kernel has got before has a session. */
  private program(): number {
    const { self, intake, desired, plan: previous } = this;
    const { peers } = intake;
    const status = { hasSession: true, receivedBytes: 0, sentBytes: 0 };
    const found = [...desired.kernel.wantedIn('skein-tunnel').values()].flatMap((each): Peer[] =>
      each.kind === 'peer' ? [{ ...each, status }] : [],
    );
    const own = peers.find(({ id }) => id === self)?.keys ?? [];
    this.plan = planTunnel({ self, port, mtu: 1_440, keys: own, peers, found, previous });
    desired.setTunnel(this.plan);
    desired.setShare(intake.share);
    const changes = desired.kernel.takeChanges();
    for (const netns of changes.keys()) desired.kernel.settle(netns, []);
    return [...changes.values()].flat().length;
  }
}

function kvOf([key, record]: Stored, revision: number): KeyValue {
  const value = JSON.stringify(record);
  return { key, value, createRevision: revision, modRevision: revision, version: 1 };
}
