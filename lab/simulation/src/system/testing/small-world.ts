// A small committed history with kernels, for tests of the checkers: three hosts and one network. Tests add the endpoints.

import {
  keys,
  storedNetwork,
  type HostRecord,
  type KeyValue,
  type NetworkRecord,
  type RevisionEvents,
} from '@skein/contracts';
import { address as parse, sortableAddress } from '@skein/ip';
import { Place } from '../../place';
import { EventQueue } from '../../event-queue';
import { Random } from '../../random';
import { CommittedHistory } from '../committed';
import type { Host } from '../host';
import type { Change } from '@skein/kernel';
import { SimulatedKernel } from '../kernel';
import { Violations } from '../../violations';
import type { SystemRule } from '../rules';

const cause = { request: 'test', at: 0 };

export class SmallWorld {
  readonly queue = new EventQueue();
  readonly violations = new Violations<SystemRule>(() => this.queue.nowMs);
  readonly committed = new CommittedHistory(() => this.queue.nowMs);
  readonly hosts = new Map<string, Host>();
  private revision = 0;

  constructor(private readonly onHostLoss: 'keep' | 'fence' = 'keep') {
    this.putNetwork();
    for (const index of [1, 2, 3]) this.addHost(index);
  }

  putNetwork(more: Partial<NetworkRecord> = {}): void {
    const network = storedNetwork({
      id: 'n1',
      name: 'web',
      vni: 100,
      subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1', reserved: { router: '10.1.0.5' } }],
      attachable: true,
      internal: false,
      multicast: false,
      encrypted: false,
      onHostLoss: this.onHostLoss,
      labels: {},
      created: cause,
      ...more,
    });
    this.put(keys.network('n1'), network);
  }

  get rules(): string[] {
    return [...new Set(this.violations.list.map(({ rule }) => rule))];
  }

  private addHost(index: number): void {
    const id = `h${index}`;
    const vtep = `192.0.2.${index}`;
    const place = new Place(id, this.queue, new Random(index), () => undefined);
    place.start();
    const conditions = { readMs: 1, changeMs: 1, refusal: 0 };
    const clock = { monotonicMs: () => this.queue.nowMs, wallMs: () => place.time.wallMs() };
    const kernel = new SimulatedKernel(new Random(index), conditions, clock, () => undefined);
    const settings = { self: id, vtep, vxlanPort: 4_789, netnsPrefix: 'skein-' };
    this.hosts.set(id, { id, vtep, place, kernel, settings, disk: {} } as unknown as Host);
    this.putHost(id, 'up');
  }

  putHost(
    id: string,
    state: 'up' | 'down',
    more: Pick<HostRecord, 'isDraining' | 'features' | 'tunnel'> = {},
  ): void {
    this.put(keys.host(id), {
      ...more,
      id,
      name: id,
      vtep: this.host(id).vtep,
      gossip: 'x',
      underlayMtu: 1_500,
      bootId: 'b',
      epoch: 1,
      state,
      since: 0,
      labels: {},
    });
  }

  host(id: string): Host {
    return this.hosts.get(id) as Host;
  }

  /** Commits an endpoint and opens its sandbox. */
  attach(id: string, host: string, address: string, mac = macOf(address)): number {
    const sandbox = `/run/netns/${id}`;
    this.host(host).kernel.openSandbox(sandbox);
    return this.put(keys.endpoint('n1', id), {
      id,
      networkId: 'n1',
      host,
      name: id,
      aliases: [],
      addresses: [`${address}/24`],
      mac,
      sandbox: { netns: sandbox },
      labels: {},
      created: cause,
    });
  }

  /** Writes the record of an address; `state` null deletes it. */
  hold(address: string, endpointId: string, state: 'held' | 'resting' | null = 'held'): void {
    const key = keys.address('n1', sortableAddress(parse(address)));
    const record = { address, networkId: 'n1', state, kind: 'endpoint', endpointId, cause };
    this.put(key, state === null ? null : record);
  }

  detach(id: string): number {
    return this.put(keys.endpoint('n1', id), null);
  }

  /** Programs the host's kernel to match the committed state. */
  async program(hostId: string): Promise<void> {
    const host = this.host(hostId);
    const share = this.committed.state.shareOf(hostId);
    await this.apply(hostId, host.kernel.changesFor(share, host.settings));
  }

  async apply(hostId: string, changes: readonly Change[]): Promise<void> {
    const host = this.host(hostId);
    let isDone = false;
    const applying = host.kernel.portFor(host.place.time).apply(changes);
    void applying.then(() => (isDone = true));
    for (let round = 0; round < 1_000 && !isDone; round += 1) {
      this.queue.runNext();
      await new Promise<void>((resolve) => void setImmediate(resolve));
    }
    if (!isDone) throw new Error('the kernel was not programmed');
  }

  /** Commits all records at one revision. Null deletes one. */
  write(records: Readonly<Record<string, object | null>>): void {
    const revision = this.revision + 1;
    const events = Object.entries(records).map(([key, record]) => {
      const value = record === null ? '' : JSON.stringify(record);
      const kv: KeyValue = {
        key,
        value,
        createRevision: revision,
        modRevision: revision,
        version: 1,
      };
      return { type: record === null ? ('delete' as const) : ('put' as const), kv };
    });
    this.revision = revision;
    this.last = { revision, at: 0, events };
    this.committed.take(this.last);
  }

  private put(key: string, record: object | null): number {
    this.write({ [key]: record });
    return this.revision;
  }

  last: RevisionEvents = { revision: 0, at: 0, events: [] };
}

function macOf(address: string): string {
  const bytes = address.split('.').map((part) => Number(part).toString(16).padStart(2, '0'));
  return ['02', '42', ...bytes].join(':');
}
