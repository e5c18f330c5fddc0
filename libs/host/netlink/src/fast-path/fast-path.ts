// Puts the cache of cache.c on the devices of networks and on the host's card, and ends its entries
// when the kernel changes (ADR 36). It runs in the thread that makes those changes.

import { hostNetns, type Change, type FastCount, type FastDevice } from '@skein/kernel';
import type { Libc } from '../libc';
import type { FoundLink } from '../link-messages';
import type { Open, OpenNamespace } from '../open-namespace';
import { readSysctl } from '../sysctls';
import { existingLink } from '../write-links';
import { CacheProgram, maxNetworks, type Tracking } from './cache-program';
import {
  addClsact,
  addedQdiscs,
  deleteClsact,
  hasFilter,
  ingressQdisc,
  putFilter,
  type Qdisc,
} from './traffic-control';

export interface FastPathSettings {
  /** Only the first value counts. */
  readonly vxlanPort: number;
  /** The index of the host's card, if the cache may use it. */
  readonly card?: number | undefined;
  /** The tunnel addresses of the hosts whose packets may take the card. */
  readonly cardPeers?: readonly string[];
}

/** `deploy/skein-cleanup` knows these numbers too. */
const blocks = { arrive: 0x5400_0001, leave: 0x5400_0002 };
/** The host's end of an uplink has its own block. */
const blockOfUplink = (vni: number): number => 0x5300_0000 + vni;
const isBlockOfUplink = (block = 0): boolean => block >>> 24 === blockOfUplink(0) >>> 24;
/** The cache would skip another program's filters and limits, so it leaves such a device alone. */
const isForeign = ({ block }: Qdisc): boolean => block !== blocks.arrive;

interface Device extends Pick<FastDevice, 'role' | 'isCounted'> {
  readonly index: number;
}

interface Network {
  readonly number: number;
  readonly vni: number;
  /** The devices that this process has put the cache on, by name. */
  readonly devices: Map<string, Device>;
  /** The index of the host's end of the uplink, if that has its filter. Otherwise 0. */
  hostUplink: number;
  isUntracked: boolean;
}

export class FastPath {
  /** By namespace. */
  readonly #networks = new Map<string, Network>();
  #program: CacheProgram | undefined;
  #card = 0;

  constructor(
    private readonly libc: Libc,
    private readonly open: Open,
  ) {}

  /** Throws if the host can have no fast path. */
  async use({ vxlanPort, card = 0, cardPeers = [] }: FastPathSettings): Promise<void> {
    this.#program ??= await CacheProgram.load(this.libc, vxlanPort);
    this.#program.setCardPeers(cardPeers);
    this.#card = card;
    this.#followCard();
  }

  /** Invariant (P6, P9, P10): call after each change of the kernel, before it is confirmed. */
  forgetFlows(): void {
    this.#program?.forgetFlows();
  }

  counts(): FastCount[] {
    return this.#program?.counts() ?? [];
  }

  /** Also finds what an earlier process has left, and needs no eBPF for that. */
  read(netns: string, namespace: OpenNamespace): FastDevice[] {
    const qdiscs = addedQdiscs(namespace);
    if (qdiscs.length === 0) return [];
    const network = this.#networks.get(netns);
    const known = new Map([...(network?.devices ?? [])].map(([name, { index }]) => [index, name]));
    const hasFilters = Object.values(blocks).every((block) => hasFilter(namespace, block));
    const indexesOf = (some: Qdisc[]): Set<number> => new Set(some.map(({ index }) => index));
    const foreign = indexesOf(qdiscs.filter(isForeign));
    const own = indexesOf(qdiscs.filter((qdisc) => !isForeign(qdisc)));
    return [...indexesOf(qdiscs)].flatMap((index): FastDevice | [] => {
      const device = known.get(index) ?? namespace.link(index)?.name;
      if (device === undefined) return [];
      const found = { kind: 'fastPath', netns, device, role: 'port', vni: 0 } as const;
      if (!own.has(index)) {
        if (network !== undefined) this.#drop(network, device);
        return { ...found, state: 'foreign' };
      }
      const { role, isCounted } = network?.devices.get(device) ?? {};
      const isWhole =
        known.has(index) &&
        hasFilters &&
        (role !== 'uplink' || this.#hasHostEnd(network as Network, namespace, index));
      if (!isWhole || foreign.has(index)) return { ...found, state: 'outdated' };
      return isCounted ? { ...found, isCounted } : found;
    });
  }

  write(namespace: OpenNamespace, { action, object, found }: Change): void {
    const device = object as FastDevice;
    if (action === 'put') this.#put(namespace, device, found !== undefined);
    else this.#remove(namespace, device);
    this.#followCard();
  }

  /** Invariant (P10): call when a setting of the namespace has changed, before `forgetFlows`. */
  followTracking(netns: string, namespace: OpenNamespace): void {
    const network = this.#networks.get(netns);
    if (network === undefined) return;
    network.isUntracked = namespace.inside(() =>
      ['iptables', 'ip6tables'].every(
        (tables) => readSysctl(`net/bridge/bridge-nf-call-${tables}`) === '0',
      ),
    );
    this.#describe(network);
  }

  /** Call when a namespace is removed. */
  forget(netns: string): void {
    const network = this.#networks.get(netns);
    if (network === undefined) return;
    this.#networks.delete(netns);
    this.#program?.forgetCounts(network.vni);
    this.#followCard();
  }

  close(): void {
    this.#program?.close();
    this.#program = undefined;
  }

  #put(namespace: OpenNamespace, wanted: FastDevice, hasQdisc: boolean): void {
    const { netns, device, role, vni, isCounted } = wanted;
    const program = this.#program;
    if (program === undefined) throw new Error('the programs of the fast path are not loaded');
    const link = existingLink(namespace, device);
    const isShaped =
      hasQdisc && addedQdiscs(namespace).some((one) => one.index === link.index && isForeign(one));
    if (isShaped) return this.#remove(namespace, { netns, device, state: 'outdated' });
    const network = this.#networks.get(netns) ?? this.#add(netns, vni);
    const { socket } = namespace;
    const [error] = hasQdisc
      ? []
      : socket.tryAll([addClsact(link.index, blocks.arrive, blocks.leave)]).values();
    if (error !== undefined && ingressQdisc(namespace, link.index) !== undefined) return;
    if (error !== undefined) throw error;
    network.devices.set(device, { role, isCounted, index: link.index });
    if (role === 'uplink') network.hostUplink = this.#putHostEnd(program, namespace, link, vni);
    this.followTracking(netns, namespace);
    socket.run(
      putFilter(blocks.arrive, program.filter('arrive'), network.number),
      putFilter(blocks.leave, program.filter('leave'), network.number),
    );
  }

  /** Returns the index of that end, or 0 if another program has its qdisc. */
  #putHostEnd(program: CacheProgram, namespace: OpenNamespace, uplink: FoundLink, vni: number) {
    return this.#inHost((host) => {
      const index = namespace.peerOf(uplink, host)?.index ?? 0;
      const block = blockOfUplink(vni);
      host.socket.tryAll([addClsact(index, block)]);
      // The block exists only if the qdisc is Skein's.
      const errors = host.socket.tryAll([putFilter(block, program.filter('to_card'), 0)]);
      return errors.size === 0 ? index : 0;
    });
  }

  #remove(
    namespace: OpenNamespace,
    { netns, device, state }: Pick<FastDevice, 'netns' | 'device' | 'state'>,
  ): void {
    const network = this.#networks.get(netns);
    const isOwn = state === 'outdated' || network?.devices.has(device) === true;
    if (network !== undefined) this.#drop(network, device);
    const link = namespace.link(device);
    if (link === undefined) return;
    if (isOwn) namespace.socket.run(deleteClsact(link.index));
    this.#inHost((host) => {
      const index = namespace.peerOf(link, host)?.index;
      if (index === undefined) return;
      if (isBlockOfUplink(ingressQdisc(host, index)?.block)) host.socket.run(deleteClsact(index));
    });
  }

  #drop(network: Network, device: string): void {
    if (network.devices.get(device)?.role === 'uplink') network.hostUplink = 0;
    if (network.devices.delete(device)) this.#describe(network);
  }

  #add(netns: string, vni: number): Network {
    const taken = new Set([...this.#networks.values()].map(({ number }) => number));
    let number = 1;
    while (taken.has(number)) number += 1;
    if (number >= maxNetworks) throw new Error(`it serves at most ${maxNetworks - 1} networks`);
    const network = { number, vni, devices: new Map(), hostUplink: 0, isUntracked: false };
    this.#networks.set(netns, network);
    return network;
  }

  #describe({ number, vni, devices, hostUplink, isUntracked }: Network): void {
    const indexes = { clear: 0, tunnel: 0, uplink: 0, port: 0 };
    for (const { role, index } of devices.values()) indexes[role] = index;
    const uplink = hostUplink === 0 ? 0 : indexes.uplink;
    const isCounted = devices.values().some((device) => device.isCounted);
    const tracking: Tracking = isUntracked ? 'untracked' : isCounted ? 'counted' : 'tracked';
    this.#program?.setNetwork(number, { ...indexes, vni, uplink, hostUplink, tracking });
  }

  /** The card has no program while no network could use it. */
  #followCard(): void {
    const isUsed = [...this.#networks.values()].some(({ hostUplink }) => hostUplink !== 0);
    this.#program?.setCard(isUsed ? this.#card : 0);
  }

  /** Also true while another program's qdisc keeps the filter from that end. */
  #hasHostEnd({ hostUplink, vni }: Network, namespace: OpenNamespace, uplink: number): boolean {
    return this.#inHost((host) => {
      if (hostUplink !== 0) return hasFilter(host, blockOfUplink(vni));
      const link = namespace.link(uplink);
      const index = link && namespace.peerOf(link, host)?.index;
      return index === undefined || ingressQdisc(host, index) !== undefined;
    });
  }

  #inHost<T>(work: (host: OpenNamespace) => T): T {
    const host = this.open(hostNetns) as OpenNamespace;
    try {
      return work(host);
    } finally {
      host.close();
    }
  }
}
