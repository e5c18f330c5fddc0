// The endpoints of this host as the registry sent them, kept while the agent restarts. After a restore they are reported to the registry.
// The ledger also notices containers that still run although their endpoint is gone, which their runtime shows as healthy.

import {
  pageOf,
  shareEndpointSchema,
  type PageRequest,
  type ReplyOf,
  type reportEndpointsContract,
  type Share,
  type ShareEndpoint,
} from '@skein/contracts';
import { withoutPrefix } from '@skein/ip';
import { fault, type Fault } from '@skein/problems';
import { givenNames, hashText, hashToHex, isOfRuntime } from '@skein/share';
import * as z from 'zod';
import type { EndpointChange } from './share-intake';

export const ledgerEntrySchema = z.object({
  endpoint: shareEndpointSchema,
  /** The network's name. */
  network: z.string(),
  /** `released`: the runtime has asked to detach it. `lost`: it has left the share, although its container needs it. */
  state: z.enum(['attached', 'released', 'lost']),
});
export type LedgerEntry = z.output<typeof ledgerEntrySchema>;

export interface LedgerStorage<Entry = LedgerEntry> {
  /** Undefined if nothing was saved since the host booted. */
  read(): Map<string, Entry> | undefined;
  /** Saves the entries, of which only those with these ids have changed. Never throws. */
  write(entries: ReadonlyMap<string, Entry>, changed: readonly string[]): void;
}

export interface EndpointLedgerOptions {
  readonly hostId: string;
  readonly storage: LedgerStorage | undefined;
  readonly share: () => Share;
  readonly hasSandbox: (netns: string) => boolean;
}

export class EndpointLedger {
  readonly #entries: Map<string, LedgerEntry>;
  readonly #lost = new Set<string>();
  /** Names of the share's networks by id. */
  #networks = new Map<string, string>();
  #isKnown: boolean;
  /** True from a report until the next share. */
  #isReported = false;

  constructor(private readonly options: EndpointLedgerOptions) {
    const saved = options.storage?.read();
    this.#isKnown = saved !== undefined;
    this.#entries = saved ?? new Map();
    for (const [id, { state }] of this.#entries) if (state === 'lost') this.#lost.add(id);
  }

  /** One fault for each container that runs without its endpoint. */
  faults(): Fault[] {
    const faults: Fault[] = [];
    for (const id of this.#lost) {
      const entry = this.#entries.get(id);
      const netns = entry?.endpoint.sandbox?.netns ?? '';
      if (entry !== undefined && this.options.hasSandbox(netns)) faults.push(faultOf(entry));
      else this.#save([this.#delete(id)]);
    }
    return faults;
  }

  /**
   * To be called with each share. `changes` is null if they are not known. Returns true for the
   * first pushed share after a restore.
   */
  follow(changes: readonly EndpointChange[] | null, isPushed = true): boolean {
    const { hostId } = this.options;
    const changed: string[] = [];
    for (const { before, after } of changes ?? this.#compareAll()) {
      if (after?.host === hostId) changed.push(...this.#put(after));
      else if (before?.host === hostId) changed.push(this.#remove(before.id));
    }
    if (changed.length > 0 || !this.#isKnown) this.#save(changed);
    this.#isKnown = true;
    if (!isPushed || !this.#isReported) return false;
    this.#isReported = false;
    return true;
  }

  /** To be called before this host asks to detach the endpoint. */
  release(id: string): void {
    const entry = this.#entries.get(id);
    if (entry === undefined || entry.state === 'released') return;
    if (entry.state === 'lost') this.#delete(id);
    else this.#entries.set(id, { ...entry, state: 'released' });
    this.#save([id]);
  }

  /** `stopped` has the endpoints that the host keeps for stopped containers. */
  report(
    page: PageRequest,
    stopped: readonly ShareEndpoint[] = [],
  ): ReplyOf<typeof reportEndpointsContract> {
    if (!this.#isKnown) return {};
    this.#isReported = true;
    const all = withOwnMacs([...this.#programmed(), ...stopped]);
    const { items: endpoints, ...rest } = pageOf(all, ({ id }) => id, page);
    return { endpoints, ...rest };
  }

  #programmed(): ShareEndpoint[] {
    const entries = [...this.#entries.values()];
    return entries.flatMap(({ endpoint, state }) => (state === 'lost' ? [] : endpoint));
  }

  /** Removals come first, so that a new endpoint in the same sandbox replaces a lost one. */
  #compareAll(): EndpointChange[] {
    const { hostId, share } = this.options;
    const { networks, endpoints } = share();
    this.#networks = new Map(networks.map(({ id, name }) => [id, name]));
    const own = endpoints.filter(({ host }) => host === hostId);
    const ids = new Set(own.map(({ id }) => id));
    const gone = this.#programmed().filter(({ id }) => !ids.has(id));
    return [
      ...gone.map((before) => ({ before, after: undefined })),
      ...own
        .filter((endpoint) => this.#entries.get(endpoint.id)?.endpoint !== endpoint)
        .map((after) => ({ before: undefined, after })),
    ];
  }

  /** Returns the ids of the changed entries. */
  #put(endpoint: ShareEndpoint): string[] {
    const { id, networkId, sandbox } = endpoint;
    const network = this.#networks.get(networkId) ?? networkId;
    const replaced = [...this.#lost].filter((lostId) => {
      const lost = this.#entries.get(lostId);
      return lost?.network === network && lost.endpoint.sandbox?.netns === sandbox?.netns;
    });
    const state = this.#entries.get(id)?.state === 'released' ? 'released' : 'attached';
    for (const each of [...replaced, id]) this.#delete(each);
    this.#entries.set(id, { endpoint, network, state });
    return [...replaced, id];
  }

  #remove(id: string): string {
    const entry = this.#entries.get(id);
    if (entry?.state !== 'attached' || entry.endpoint.sandbox === undefined)
      return this.#delete(id);
    // Otherwise a client has detached it on purpose.
    if (!this.#isReported && !isOfRuntime(entry.endpoint)) return this.#delete(id);
    this.#entries.set(id, { ...entry, state: 'lost' });
    this.#lost.add(id);
    return id;
  }

  #delete(id: string): string {
    this.#entries.delete(id);
    this.#lost.delete(id);
    return id;
  }

  #save(changed: readonly string[]): void {
    this.options.storage?.write(this.#entries, changed);
  }
}

function faultOf({ endpoint, network }: LedgerEntry): Fault {
  const { id: endpointId, addresses } = endpoint;
  const values = {
    name: endpoint.sharedName ?? givenNames(endpoint).name,
    network,
    addresses: addresses.map(withoutPrefix).join(', '),
  };
  return fault('endpoint_lost', values, { endpointId });
}

/**
 * A stopped container may have had the fixed MAC of a running one. The store takes a MAC only once,
 * and must keep the addresses of both (P1). So the later endpoint gets another MAC.
 */
function withOwnMacs(endpoints: readonly ShareEndpoint[]): ShareEndpoint[] {
  const taken = new Set<string>();
  return endpoints.map((endpoint) => {
    const { id, networkId, mac } = endpoint;
    const isTaken = taken.has(`${networkId} ${mac}`);
    taken.add(`${networkId} ${mac}`);
    if (!isTaken) return endpoint;
    const bytes = hashToHex(hashText(id)).match(/../g) ?? [];
    return { ...endpoint, mac: ['02', '42', ...bytes.slice(0, 4)].join(':') };
  });
}
