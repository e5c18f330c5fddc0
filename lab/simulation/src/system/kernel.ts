// The simulated kernel of one host: it stores the objects of libs/host/kernel, and knows nothing of their purpose. It keeps its state when
// the agent stops, and makes one change at a time.

import type { ChangeWatch } from '@skein/agent';
import { elapsed, type Time } from '@skein/basics';
import {
  Failures,
  hostNetns,
  isFirewall,
  isTunnelNetns,
  keyOf,
  needsEndpoint,
  needsOf,
  type Change,
  type Kernel,
  type KernelFault,
  type KernelObject,
  type Kind,
  type ObjectOf,
  type Peer,
  type PeerStatus,
} from '@skein/kernel';
import {
  DesiredState,
  ownershipOf,
  type OverlaySettings,
  type OverlayShare,
  type TunnelPlan,
} from '@skein/dataplane';
import type { Random } from '../random';

export interface KernelClock {
  monotonicMs(): number;
  wallMs(): number;
}

export interface KernelConditions {
  /** The longest time for reading, and for one change. */
  readonly readMs: number;
  readonly changeMs: number;
  /** Probability that a valid change fails. */
  refusal: number;
  /** Probability that a port throws while the agent programs its host. */
  exception?: number;
}

type Refusal = Omit<KernelFault, 'at'>;
const refusal = (message: string): Refusal => ({ code: 'program_failed', message });

export class SimulatedKernel {
  /** Paths of the sandboxes that exist. */
  readonly sandboxes = new Set<string>();
  readonly sandboxesWithoutIpv6 = new Set<string>();
  /** What WireGuard tells about a peer. Only the owner of the kernel knows the other hosts, and may replace it. */
  statusOf = (_peer: Peer): PeerStatus => ({ hasSession: false, receivedBytes: 0, sentBytes: 0 });
  /** Changes that fail with "Permission denied". */
  refuses = (_change: Change): boolean => false;
  /** By namespace, then by key. */
  private readonly namespaces = new Map<string, Map<string, KernelObject>>([
    [hostNetns, new Map()],
  ]);
  private readonly storedAtMs = new WeakMap<KernelObject, number>();
  /** The results of `all` by kind and namespace, since checkers ask after every change. */
  private readonly lists = new Map<Kind, Map<string, readonly KernelObject[]>>();
  /** Counts the changes of each namespace. */
  private readonly versions = new Map<string, number>();

  constructor(
    private readonly random: Random,
    private readonly conditions: KernelConditions,
    readonly clock: KernelClock,
    /** Called after each change of an agent, and with null after any other. */
    private readonly onChange: (change: Change | null) => void,
  ) {}

  /** The namespaces of networks. */
  get networks(): string[] {
    return [...this.namespaces.keys()].filter(
      (netns) => netns !== hostNetns && !isTunnelNetns(netns),
    );
  }

  objectsIn(netns: string): KernelObject[] {
    return [...(this.namespaces.get(netns)?.values() ?? [])];
  }

  all<K extends Kind>(netns: string, kind: K): readonly ObjectOf<K>[] {
    const lists = this.lists.get(kind) ?? new Map<string, readonly KernelObject[]>();
    if (!lists.has(netns)) {
      lists.set(
        netns,
        this.objectsIn(netns).filter((object) => object.kind === kind),
      );
      this.lists.set(kind, lists);
    }
    return lists.get(netns) as readonly ObjectOf<K>[];
  }

  /** `name`: the object's key after its kind. */
  get<K extends Kind>(netns: string, kind: K, name: string): ObjectOf<K> | undefined {
    return this.namespaces.get(netns)?.get(`${kind} ${name}`) as ObjectOf<K> | undefined;
  }

  ageMs(object: KernelObject): number {
    return this.clock.monotonicMs() - (this.storedAtMs.get(object) ?? 0);
  }

  /** The kernel port of an agent. Pending operations stop when the agent does. */
  portFor(time: Time): Kernel {
    const takes = (mostMs: number): Promise<void> => elapsed(time, this.random.next() * mostMs);
    return {
      namespaces: () =>
        Promise.resolve([...this.namespaces.keys()].filter((each) => each !== hostNetns)),
      read: async ({ netns }) => {
        await takes(this.conditions.readMs);
        return this.foundIn(netns);
      },
      peers: async (netns) => {
        await takes(this.conditions.readMs);
        return this.foundIn(netns).filter((each) => each.kind === 'peer');
      },
      apply: async (changes) => {
        const faults: KernelFault[] = [];
        const failures = new Failures();
        for (const [at, change] of changes.entries()) {
          const before = changes[at - 1]?.object;
          const isInTransaction =
            isFirewall(change.object) && before !== undefined && isFirewall(before);
          if (!isInTransaction) await takes(this.conditions.changeMs);
          const fault: Refusal | null = failures.blocks(change)
            ? { code: 'skipped', message: '' }
            : this.make(change);
          if (fault === null) this.onChange(change);
          else {
            failures.add(change);
            faults.push({ at, ...fault });
          }
        }
        return faults;
      },
    };
  }

  /** Announces the changes of agents and people. A sandbox that appears is not announced. */
  watch(): ChangeWatch {
    let seen = new Map<string, number>();
    const changed = (namespaces: ReadonlySet<string>): string[] => {
      const before = seen;
      seen = new Map(this.versions);
      return [...namespaces].filter((netns) => before.get(netns) !== seen.get(netns));
    };
    return { changed, release: () => undefined };
  }

  /** The changes that this kernel needs for a share, without those that wait for a sandbox. */
  changesFor(share: OverlayShare, settings: OverlaySettings, plan?: TunnelPlan): Change[] {
    const desired = new DesiredState(settings);
    const isPluggable = ({ sandbox }: OverlayShare['endpoints'][number]): boolean =>
      sandbox === undefined || this.sandboxes.has(sandbox.netns);
    const endpoints = share.endpoints.filter(
      (each) => each.host !== settings.self || isPluggable(each),
    );
    desired.setTunnel(plan);
    desired.setShare({ ...share, endpoints });
    desired.policies.setRules(share.rules);
    desired.policies.settle();
    for (const netns of this.namespaces.keys()) {
      desired.kernel.observe(netns, this.foundIn(netns), ownershipOf(settings.netnsPrefix));
    }
    return [...desired.kernel.takeChanges().values()].flat();
  }

  /** A reboot loses everything. */
  reboot(): void {
    this.namespaces.clear();
    this.lists.clear();
    this.namespaces.set(hostNetns, new Map());
    this.sandboxes.clear();
    this.onChange(null);
  }

  openSandbox(path: string): void {
    this.sandboxes.add(path);
    this.onChange(null);
  }

  /** Removes the sandbox, and with it the veths that end there. */
  closeSandbox(path: string): void {
    this.sandboxes.delete(path);
    for (const link of this.networks.flatMap((netns) => this.all(netns, 'link'))) {
      if (link.type === 'veth' && link.peer?.netns === path) this.remove(link);
    }
    this.onChange(null);
  }

  /** Moves an interface from the host's namespace, as an engine does. False if it is not there. */
  moveIn(
    name: string,
    settings: Pick<ObjectOf<'interface'>, 'mac' | 'addresses'> & { sandbox: string },
  ): boolean {
    return this.move((peer) => peer.netns === hostNetns && peer.name === name, {
      ...settings,
      isUp: true,
    });
  }

  moveOut(sandbox: string): void {
    this.move((peer) => peer.netns === sandbox, { sandbox: null, addresses: [], isUp: false });
  }

  private move(
    isMeant: (peer: { netns: string; name: string }) => boolean,
    settings: Pick<ObjectOf<'interface'>, 'sandbox' | 'addresses' | 'isUp'>,
  ): boolean {
    for (const link of this.networks.flatMap((netns) => this.all(netns, 'link'))) {
      if (link.type !== 'veth' || link.peer === undefined || !isMeant(link.peer)) continue;
      const { netns, name: device, mtu, peer } = link;
      this.store({ ...link, peer: { ...peer, netns: settings.sandbox ?? hostNetns } });
      this.store({ kind: 'interface', netns, device, mtu, mac: peer.mac, routes: [], ...settings });
      this.onChange(null);
      return true;
    }
    return false;
  }

  store(object: KernelObject): void {
    const { netns, kind } = object;
    if (kind === 'namespace' && !this.namespaces.has(netns)) this.namespaces.set(netns, new Map());
    this.namespaces.get(netns)?.set(keyOf(object), object);
    this.storedAtMs.set(object, this.clock.monotonicMs());
    this.announce(object);
  }

  /** With everything that needs it. */
  remove(object: KernelObject): void {
    const { netns, kind } = object;
    const key = keyOf(object);
    if (this.namespaces.get(netns)?.delete(key) !== true) return;
    this.announce(object);
    if (kind === 'namespace') {
      this.namespaces.delete(netns);
      this.lists.clear();
      const links = isTunnelNetns(netns)
        ? this.networks.flatMap((each) => this.all(each, 'link'))
        : [];
      for (const link of links)
        if (link.type === 'vxlan' && link.underlay === netns) this.remove(link);
      return;
    }
    for (const other of this.objectsIn(netns)) if (needsOf(other).includes(key)) this.remove(other);
  }

  private foundIn(netns: string): KernelObject[] {
    return this.objectsIn(netns).map((each) =>
      each.kind === 'peer' ? { ...each, status: this.statusOf(each) } : each,
    );
  }

  private announce({ netns, kind }: KernelObject): void {
    this.lists.get(kind)?.delete(netns);
    this.versions.set(netns, (this.versions.get(netns) ?? 0) + 1);
  }

  private interfaceRefusal({
    netns,
    device,
    sandbox,
    addresses,
  }: ObjectOf<'interface'>): Refusal | null {
    const link = this.get(netns, 'link', device);
    const isMoved = link?.type === 'veth' && link.peer?.isMovable && link.peer.netns !== sandbox;
    if (isMoved) return { code: 'sandbox_not_found', message: `${sandbox} lacks the interface` };
    const ipv6 = addresses.find((address) => address.includes(':'));
    if (ipv6 === undefined || !this.sandboxesWithoutIpv6.has(sandbox ?? '')) return null;
    return refusal(`IPv6 is disabled on this device (addr replace ${ipv6})`);
  }

  /** Returns null, or why the change is impossible. */
  private make(change: Change): Refusal | null {
    const { action, object, found, replaces } = change;
    if (this.refuses(change)) return refusal('Permission denied');
    if (this.random.chance(this.conditions.refusal)) return refusal('refused for no reason');
    if (action === 'remove' || replaces === true) this.remove(object);
    if (action === 'remove') return null;
    const objects = this.namespaces.get(object.netns);
    const needs = object.netns === hostNetns && object.kind === 'table' ? [] : needsOf(object);
    const missing = needs.find((key) => objects?.has(key) !== true);
    if (missing !== undefined) return refusal(`no ${missing}`);
    const known = objects?.get(keyOf(object));
    if (
      object.kind === 'link' &&
      (known === undefined) !== (found === undefined || replaces === true)
    ) {
      return refusal(known === undefined ? 'no such device' : 'it exists');
    }
    const underlay = 'underlay' in object ? object.underlay : undefined;
    if (underlay !== undefined && !this.namespaces.has(underlay)) return refusal(`no ${underlay}`);
    if (object.kind === 'peer' && !needsEndpoint(object, found as Peer | undefined)) {
      this.store({ ...object, endpoint: (known as Peer | undefined)?.endpoint });
      return null;
    }
    // The agent cannot reach an interface before its engine has named the sandbox.
    if (object.kind === 'interface' && object.sandbox === null) return null;
    const peer = known?.kind === 'link' && known.type === 'veth' ? known.peer : undefined;
    if (peer?.isMovable && object.kind === 'link' && object.type === 'veth') {
      this.store({ ...object, peer });
      return null;
    }
    const sandbox =
      object.kind === 'interface'
        ? object.sandbox
        : object.kind === 'link' && object.type === 'veth'
          ? object.peer?.netns
          : null;
    if (sandbox?.startsWith('/') === true && !this.sandboxes.has(sandbox)) {
      return { code: 'sandbox_not_found', message: `${sandbox} is not a network namespace` };
    }
    const unreachable = object.kind === 'interface' ? this.interfaceRefusal(object) : null;
    if (unreachable !== null) return unreachable;
    // As in Linux, a row that refers to a nexthop group stays unchanged, although the kernel reports success.
    const isStuck = known?.kind === 'fdb' && known.tunnel?.destination.startsWith('nhid') === true;
    if (!isStuck) this.store(object);
    return null;
  }
}
