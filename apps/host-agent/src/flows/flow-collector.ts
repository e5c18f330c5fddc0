// Reads the flows of the networks that collect them: regularly, since the kernel soon forgets a flow and an address may get another holder,
// and when the registry asks. Without such a network it does nothing.

import {
  flowsInMessage,
  type agentFlowsContract,
  type ReplyOf,
  type ShareNetwork,
} from '@skein/contracts';
import {
  calledFlows,
  type CountedFlow,
  type FlowElement,
  type FlowReader,
  type FlowRequest,
} from '@skein/kernel';
import type { NamesOfAddress } from '@skein/names';
import type { RefusedLookup } from '@skein/resolver';
import { collectedFlows, fewerFlows, flowsByService, type Flow } from '@skein/share';
import { canonicalAddress, policyTable } from '@skein/dataplane';
import { FlowPeers } from './flow-peers';
import { FlowTable, keepMs, type DomainsOf } from './flow-table';
import { savedFlowsSchema, type SavedFlows } from './saved-flows';
import type { HostState, ShareChanges } from '@skein/agent';

export interface FlowCollectorOptions extends Pick<
  HostState,
  'hostId' | 'netnsPrefix' | 'share' | 'time' | 'logger'
> {
  readonly kernel: FlowReader;
  readonly file: { read(): unknown; write(saved: SavedFlows): void };
  /** Returns for each pair of client and server the names that the client has looked up. */
  readonly namesOf?: (netns: string, pairs: [string, string][]) => Promise<NamesOfAddress[] | null>;
  readonly refusedLookups?: (netns: string) => Promise<RefusedLookup[] | null>;
  /** While this is true, an open connection may be one of `skein explain --connect`. */
  readonly isTracing?: () => boolean;
}

const readFlowsEveryMs = 2_000;
/** Listing open connections costs more. It happens when collecting begins, and at most this often while somebody looks. */
const listOpenEveryMs = 15_000;
/** A host leaves a network with its last container, which may be the one whose flows somebody looks for. */
const maxLeftNetworks = 16;

/** A new flow is saved within the first time, and new counts of known flows within the second. */
const saveAfterMs = { flows: 10_000, counts: 600_000 };

/** These must fit into a message beside the other flows. */
const maxCalledFlows = 250;

const isCalled = ({ set }: FlowElement): boolean => set.includes(`-${calledFlows}-`);

interface Collecting {
  network: ShareNetwork;
  since: number;
  isRestarted: boolean;
  listedAt: number | undefined;
  /** Readings happen one after the other. */
  reading: Promise<unknown>;
  readonly peers: FlowPeers;
  readonly table: FlowTable;
  /** The flows of this host's containers, by the service that they have called. */
  readonly called: FlowTable;
}

export class FlowCollector {
  /** By id of the network. */
  #networks = new Map<string, Collecting>();
  /** The oldest first. */
  readonly #left = new Map<string, Collecting>();
  #hasShare = false;
  #cancel: (() => void) | undefined;
  #isStopped = false;
  #saved = { atMs: -Infinity, outline: '' };

  constructor(private readonly options: FlowCollectorOptions) {
    for (const saved of savedFlowsSchema.safeParse(options.file.read()).data ?? [])
      this.#left.set(saved.network.id, this.#begin(saved.network, saved));
  }

  /** By name of the network. */
  get tables(): [string, Pick<FlowTable, 'refused' | 'missed'>][] {
    return [...this.#networks.values()].map(({ network, table }) => [network.name, table]);
  }

  /** `changes` is null if not only endpoints and services have changed. */
  follow(changes: Pick<ShareChanges, 'endpoints' | 'services'> | null): void {
    if (changes === null) return this.#followAll();
    if (this.#networks.size === 0) return;
    for (const { before, after } of changes.services) {
      if (before) this.#networks.get(before.networkId)?.peers.removeService(before);
      if (after) this.#networks.get(after.networkId)?.peers.putService(after);
    }
    for (const { before, after } of changes.endpoints) {
      if (before) this.#networks.get(before.networkId)?.peers.remove(before);
      if (after) this.#networks.get(after.networkId)?.peers.put(after);
    }
  }

  async report(networkId: string): Promise<ReplyOf<typeof agentFlowsContract>> {
    const present = this.#networks.get(networkId);
    const collecting = present ?? this.#left.get(networkId);
    if (collecting === undefined) return { flows: [], missed: 0 };
    await (present ? this.#read(present, listOpenEveryMs) : collecting.reading);
    const { table, since, isRestarted } = collecting;
    const now = this.options.time.wallMs();
    const { flows, lost } = flowsInMessage(table.flows(now));
    const toServices = collecting.called.flows(now).filter(({ to }) => to.kind === 'service');
    const called = fewerFlows(flowsByService(toServices), maxCalledFlows).flows;
    return {
      flows,
      ...(called.length > 0 && { called }),
      since: Math.max(since, now - keepMs),
      missed: table.missed + lost,
      ...(isRestarted && now - since < keepMs && { isRestarted }),
    };
  }

  /** Returns the flows that the policy has refused after this time, as they were last read. */
  deniedSince(networkId: string, since: number): Flow[] {
    const flows = this.#networks.get(networkId)?.table.flows(this.options.time.wallMs()) ?? [];
    return flows.filter(({ verdict, lastAt }) => verdict === 'denied' && lastAt > since);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
    if (this.#networks.size > 0) this.#save();
  }

  #followAll(): void {
    const share = this.options.share();
    const before = new Map([...this.#left, ...this.#networks]);
    const wanted = new Map(share.networks.map((network) => [network.id, network]));
    for (const [id, collecting] of this.#networks) {
      // The share is not programmed yet, so the kernel still has the sets.
      if (wanted.get(id)?.policy !== collecting.network.policy || !wanted.has(id))
        void this.#readOrWarn(collecting);
      if (!wanted.has(id)) this.#left.set(id, collecting);
    }
    this.#networks = new Map();
    for (const network of share.networks) {
      this.#left.delete(network.id);
      if (collectedFlows(network) === undefined) continue;
      const collecting = before.get(network.id) ?? this.#begin(network);
      if (collectedFlows(network) === 'all' && collectedFlows(collecting.network) !== 'all') {
        collecting.since = this.options.time.wallMs();
        collecting.isRestarted = false;
        collecting.listedAt = undefined;
      }
      collecting.network = network;
      collecting.peers.replace(network, share);
      this.#networks.set(network.id, collecting);
    }
    for (const id of [...this.#left.keys()].slice(0, -maxLeftNetworks)) this.#left.delete(id);
    // A network that no longer collects must not come back with old flows.
    if ([...before.keys()].some((id) => !this.#networks.has(id) && !this.#left.has(id)))
      this.#save();
    this.#hasShare = true;
    this.#schedule();
  }

  #begin(network: ShareNetwork, saved?: SavedFlows[number]): Collecting {
    const peers = new FlowPeers(this.options.hostId);
    return {
      network,
      since: saved?.since ?? this.options.time.wallMs(),
      isRestarted: saved?.isRestarted ?? !this.#hasShare,
      listedAt: undefined,
      reading: Promise.resolve(),
      peers,
      table: new FlowTable(peers, saved?.table),
      called: new FlowTable({ holderOf: (text) => peers.calledAt(text) }, saved?.called),
    };
  }

  #schedule(): void {
    if (this.#networks.size === 0 || this.#cancel !== undefined || this.#isStopped) return;
    this.#cancel = this.options.time.after(readFlowsEveryMs, () => void this.#readAll());
  }

  async #readAll(): Promise<void> {
    for (const collecting of this.#networks.values()) await this.#readOrWarn(collecting);
    const isNew = this.#outline() !== this.#saved.outline;
    const waitedMs = this.options.time.monotonicMs() - this.#saved.atMs;
    if (waitedMs >= (isNew ? saveAfterMs.flows : saveAfterMs.counts)) this.#save();
    this.#cancel = undefined;
    this.#schedule();
  }

  /** It changes with each new flow, and when a network begins to collect. */
  #outline(): string {
    return [...this.#networks.values()].map(({ since, table }) => `${since} ${table.size}`).join();
  }

  #save(): void {
    const { file, time } = this.options;
    const now = time.wallMs();
    this.#saved = { atMs: time.monotonicMs(), outline: this.#outline() };
    file.write(
      [...this.#left.values(), ...this.#networks.values()].map(
        ({ network, since, isRestarted, table, called }) => ({
          network,
          since,
          isRestarted,
          table: table.toSave(now),
          called: called.toSave(now),
        }),
      ),
    );
  }

  #readOrWarn(collecting: Collecting): Promise<void> {
    return this.#read(collecting, Infinity).catch((thrown: unknown) => {
      const facts = { network: collecting.network.name, fault: String(thrown) };
      if (!this.#isStopped) this.options.logger.failed('read flows', facts);
    });
  }

  #read(collecting: Collecting, listAfterMs: number): Promise<void> {
    const { kernel, netnsPrefix, time } = this.options;
    const reading = collecting.reading.then(async () => {
      const { network, listedAt, peers } = collecting;
      const now = time.monotonicMs();
      const isListOld = listedAt === undefined || now - listedAt >= listAfterMs;
      const isListDue = isListOld && this.options.isTracing?.() !== true;
      const request = { netns: `${netnsPrefix}${network.vni}`, table: policyTable };
      const done = peers.reading();
      if (isListDue) collecting.listedAt = now;
      const found = await kernel.readFlows(
        isListDue ? { ...request, open: this.#sandboxesIn(network) } : request,
      );
      const { elements, openAsCalled: open = [] } = found;
      const called = elements.filter(isCalled);
      const others = elements.filter((element) => !isCalled(element));
      const domainsOf = await this.#domainsIn(request.netns, peers, [...others, ...found.open]);
      collecting.table.take({ ...found, elements: others }, time.wallMs(), domainsOf);
      collecting.called.take({ elements: called, counters: {}, open }, time.wallMs());
      const refused =
        network.policy === 'deny' && (await this.options.refusedLookups?.(request.netns));
      if (refused) collecting.table.takeLookups(refused, time.wallMs());
      done();
    });
    collecting.reading = reading.catch(() => (collecting.listedAt = undefined));
    return reading;
  }

  async #domainsIn(
    netns: string,
    peers: FlowPeers,
    flows: readonly CountedFlow[],
  ): Promise<DomainsOf> {
    const keyOf = ({ source, destination }: CountedFlow): string => `${source} ${destination}`;
    const outbound = [...new Map(flows.map((flow) => [keyOf(flow), flow])).values()].filter(
      ({ destination }) => peers.holderOf(destination).peer.kind === 'outside',
    );
    const pairs = outbound.map(({ source, destination }): [string, string] => [
      source,
      destination,
    ]);
    const names = pairs.length === 0 ? [] : await this.options.namesOf?.(netns, pairs);
    const byPair = new Map(outbound.map((flow, at) => [keyOf(flow), names?.[at]]));
    return (flow) => byPair.get(keyOf(flow));
  }

  /** Under `deny`, a socket may be what is left of a connection that was ended. */
  #sandboxesIn({ id, policy }: ShareNetwork): NonNullable<FlowRequest['open']> {
    if (policy === 'deny') return [];
    return this.options
      .share()
      .endpoints.flatMap(({ networkId, sandbox, addresses }) =>
        networkId === id && sandbox !== undefined
          ? { sandbox: sandbox.netns, addresses: addresses.map(canonicalAddress) }
          : [],
      );
  }
}
