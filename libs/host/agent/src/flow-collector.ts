// Reads the flows of the networks that collect them: regularly, since the kernel soon forgets a flow and an address may get another holder,
// and when the registry asks. Without such a network it does nothing.

import type { Time } from '@skein/basics';
import {
  flowsInMessage,
  type agentFlowsContract,
  type ReplyOf,
  type Share,
  type ShareNetwork,
} from '@skein/contracts';
import type { FlowReader, FlowRequest } from '@skein/kernel';
import type { Logger } from '@skein/messaging';
import { collectedFlows } from '@skein/share';
import { bareAddress } from '@skein/vxlan';
import { FlowPeers } from './flow-peers';
import { FlowTable } from './flow-table';
import type { ShareChanges } from './share-intake';

export interface FlowCollectorOptions {
  readonly hostId: string;
  readonly netnsPrefix: string;
  readonly kernel: FlowReader;
  readonly share: () => Share;
  readonly time: Time;
  readonly logger: Logger;
}

const table = 'inet skein-policy';
export const readFlowsEveryMs = 2_000;
/** Listing open connections costs more. It happens when collecting begins, and at most this often while somebody looks. */
const listOpenEveryMs = 15_000;

interface Collecting {
  network: ShareNetwork;
  since: number;
  listedAt: number | undefined;
  /** Readings happen one after the other. */
  reading: Promise<unknown>;
  readonly peers: FlowPeers;
  readonly table: FlowTable;
}

export class FlowCollector {
  readonly #options: FlowCollectorOptions;
  /** By id of the network. */
  #networks = new Map<string, Collecting>();
  #cancel: (() => void) | undefined;
  #isStopped = false;

  constructor(options: FlowCollectorOptions) {
    this.#options = options;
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
      if (before) this.#networks.get(before.networkId)?.peers.removeBackends(before);
      if (after) this.#networks.get(after.networkId)?.peers.putBackends(after);
    }
    for (const { before, after } of changes.endpoints) {
      if (before) this.#networks.get(before.networkId)?.peers.remove(before);
      if (after) this.#networks.get(after.networkId)?.peers.put(after);
    }
  }

  async report(networkId: string): Promise<ReplyOf<typeof agentFlowsContract>> {
    const collecting = this.#networks.get(networkId);
    if (collecting === undefined) return { flows: [], missed: 0 };
    await this.#read(collecting, listOpenEveryMs);
    const { table, since } = collecting;
    const { flows, lost } = flowsInMessage(table.flows(this.#options.time.wallMs()));
    return { flows, since, missed: table.missed + lost };
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  #followAll(): void {
    const share = this.#options.share();
    const before = this.#networks;
    this.#networks = new Map();
    for (const network of share.networks.filter((each) => collectedFlows(each) !== undefined)) {
      const collecting = before.get(network.id) ?? this.#begin(network);
      if (collectedFlows(network) === 'all' && collectedFlows(collecting.network) !== 'all') {
        collecting.since = this.#options.time.wallMs();
        collecting.listedAt = undefined;
      }
      collecting.network = network;
      collecting.peers.replace(network, share);
      this.#networks.set(network.id, collecting);
    }
    this.#schedule();
  }

  #begin(network: ShareNetwork): Collecting {
    const peers = new FlowPeers(this.#options.hostId);
    return {
      ...{ network, since: this.#options.time.wallMs(), listedAt: undefined },
      ...{ reading: Promise.resolve(), peers, table: new FlowTable(peers) },
    };
  }

  #schedule(): void {
    if (this.#networks.size === 0 || this.#cancel !== undefined || this.#isStopped) return;
    this.#cancel = this.#options.time.after(readFlowsEveryMs, () => void this.#readAll());
  }

  async #readAll(): Promise<void> {
    for (const collecting of this.#networks.values()) {
      await this.#read(collecting, Infinity).catch((thrown: unknown) => {
        const facts = { network: collecting.network.name, fault: String(thrown) };
        if (!this.#isStopped) this.#options.logger.warn(facts, 'failed to read flows');
      });
    }
    this.#cancel = undefined;
    this.#schedule();
  }

  #read(collecting: Collecting, listAfterMs: number): Promise<void> {
    const { kernel, netnsPrefix, time } = this.#options;
    const reading = collecting.reading.then(async () => {
      const { network, listedAt, peers } = collecting;
      const now = time.monotonicMs();
      const isListDue = listedAt === undefined || now - listedAt >= listAfterMs;
      const request = { netns: `${netnsPrefix}${network.vni}`, table };
      const done = peers.reading();
      const found = await kernel.readFlows(
        isListDue ? { ...request, open: this.#sandboxesIn(network) } : request,
      );
      if (isListDue) collecting.listedAt = now;
      collecting.table.take(found, time.wallMs());
      done();
    });
    collecting.reading = reading.catch(() => undefined);
    return reading;
  }

  /** Under `deny`, a socket may be what is left of a connection that was ended. */
  #sandboxesIn({ id, policy }: ShareNetwork): NonNullable<FlowRequest['open']> {
    if (policy === 'deny') return [];
    return this.#options
      .share()
      .endpoints.flatMap(({ networkId, sandbox, addresses }) =>
        networkId === id && sandbox !== undefined
          ? { sandbox: sandbox.netns, addresses: addresses.map(bareAddress) }
          : [],
      );
  }
}
