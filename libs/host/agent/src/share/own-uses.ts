// This host's addresses, and what it uses each for. The core in libs/host/uses decides. This class
// gives it the share as inputs, and passes its effects on.

import type { Share, ShareEndpoint } from '@skein/contracts';
import { expectsReplicas, isOfRuntime, stampOf, type Stamp } from '@skein/share';
import {
  isAhead,
  isRunning,
  isWritten,
  mayRevoke,
  step,
  type AddressState,
  type Input,
} from '@skein/uses';
import type { Poster } from '../mailbox';
import { isFenced, keyOf, type UseSource } from './current-share';
import type { NewerUse } from './newer-uses';
import type { ShareChanges, ShareIntake } from './share-intake';
import { newerUseOf, lacksAddress } from './own-items';
import { placementOfUse } from './placements';
import { shownUse, type OwnEndpoint } from './own-endpoint';

export interface OwnUsesOptions {
  readonly hostId: string;
  readonly committed: ShareIntake;
  readonly mailbox: Poster;
  /** Differs for each start of the agent. */
  readonly writer: string;
  /**
   * A power cut loses the last versions, which the store or another host may have. So after a boot,
   * versions go on from the time of day. If the clock is behind, the host outbids them later.
   */
  readonly leastVersion?: number;
  /** The uses of the agent's last run. */
  readonly saved: readonly OwnEndpoint[];
  readonly hasRebooted: boolean;
  readonly link: { isOverdue(key: string): boolean };
}

export type OwnAddress = AddressState<OwnEndpoint>;

/** Ended uses are remembered, so that a container that is created again can ask for its address. */
const maxEnded = 1_000;

export class OwnUses implements UseSource {
  /** By key, in the order of their last change. */
  readonly #addresses = new Map<string, OwnAddress>();
  /** The keys of the uses that the committed share does not show yet. */
  readonly #ahead = new Set<string>();
  /** The keys of the ended uses, oldest first. */
  readonly #ended = new Set<string>();

  constructor(private readonly options: OwnUsesOptions) {
    for (const use of options.saved) {
      // The addresses of a container that was never named become a spare.
      const stop = { kind: 'stop', mayReturn: isOfRuntime(use) } as const;
      const address = options.hasRebooted ? this.#step({ use }, stop).after : { use };
      this.#addresses.set(keyOf(use), address);
    }
  }

  /** All uses but those that say no more than the share. */
  get records(): OwnEndpoint[] {
    return [...this.#addresses.values()].flatMap(({ use }) => (isWorthSaving(use) ? use : []));
  }

  /** The uses whose addresses a container may get again, the last to stop first. */
  get stopped(): OwnEndpoint[] {
    return this.idle.filter(({ state }) => state === 'stopped').reverse();
  }

  /** The stopped uses, and the released ones, which a power cut can make stopped again (P1). */
  get idle(): OwnEndpoint[] {
    const granted = [...this.#addresses.values()].filter(({ grant }) => grant?.isResumable);
    return granted.flatMap(({ use }) => (isRunning(use) ? [] : use));
  }

  get aheadKeys(): ReadonlySet<string> {
    return this.#ahead;
  }

  at(key: string): OwnAddress | undefined {
    return this.#addresses.get(key);
  }

  /** Returns the committed endpoint with the addresses. */
  stored(key: string): ShareEndpoint | undefined {
    return this.options.committed.endpoint(this.at(key)?.grant?.id ?? '');
  }

  /** Returns the present use of the granted addresses that this id has, or has in the store. */
  find(id: string): OwnEndpoint | undefined {
    const stored = this.options.committed.endpoint(id);
    const address = stored
      ? this.at(keyOf(stored))
      : [...this.#addresses.values()].find(({ use }) => use.id === id);
    return address?.grant && address.use;
  }

  /** Returns the use if a container runs with this id. */
  running(id: string): OwnEndpoint | undefined {
    const use = this.find(id);
    return use?.id === id && isRunning(use) ? use : undefined;
  }

  /** Whether the store has this MAC for a container of this host that has ended. */
  isMacOfEnded(mac: string | undefined): boolean {
    if (mac === undefined) return false;
    const stored = this.records.flatMap((use) => this.stored(keyOf(use)) ?? []);
    return stored.some((endpoint) => endpoint.mac === mac && !this.running(endpoint.id));
  }

  /** Gives an input to the addresses of `use`. Returns their use afterwards. */
  apply(use: OwnEndpoint, input: Input<OwnEndpoint>): OwnEndpoint {
    const { mailbox } = this.options;
    const key = keyOf(use);
    const before = this.at(key) ?? { use };
    const { after: address, effects } = this.#step(before, input);
    if (effects.includes('save')) this.#addresses.delete(key);
    this.#addresses.set(key, address);
    this.#ahead[isAhead(address) ? 'add' : 'delete'](key);
    this.#ended[address.use.state === 'ended' ? 'add' : 'delete'](key);
    if (effects.includes('save')) mailbox.post({ kind: 'save', change: { key, own: address.use } });
    // A share is programmed anyway.
    if (effects.includes('program') && !['granted', 'revoked'].includes(input.kind))
      mailbox.post({ kind: 'program' });
    mailbox.post({ kind: 'use', key, isReportDue: effects.includes('report') });
    const [oldest] = this.#ended;
    if (oldest !== undefined && this.#ended.size > maxEnded) this.#forget(oldest);
    return address.use;
  }

  /** Another host knows this stamp. If the use was lost with the disk, its container has ended. */
  objected(networkId: string, address: string, stamp: Stamp): void {
    const place = { id: stamp.grant, networkId, addresses: [address], mac: '' };
    const lost = { ...place, state: 'ended', stamp: stampOf(place) } as const;
    this.apply(lost, { kind: 'objected', stamp });
  }

  /** Invariant (P14): a whole share unplugs a container only after its claim has been refused. */
  admits(share: Share): boolean {
    const granted = new Set(share.endpoints.filter(this.#isOwn).map(keyOf));
    const missing = [...this.#addresses.values()].filter((address) => {
      const isResumable = address.grant?.isResumable ?? isOfRuntime(address.use);
      return isResumable && !mayRevoke(address) && !granted.has(keyOf(address.use));
    });
    for (const { use } of missing) this.apply(use, { kind: 'missing' });
    return missing.length === 0;
  }

  follow(changes: ShareChanges | null): void {
    const { committed } = this.options;
    const before = changes?.endpoints.map((change) => change.before).filter(this.#isOwn);
    const after = changes?.endpoints.map((change) => change.after) ?? committed.share.endpoints;
    const revoked = new Set(before?.map(keyOf) ?? this.#addresses.keys());
    for (const stored of after.filter(this.#isOwn)) {
      const { id, networkId, addresses, isKept = false } = stored;
      const isResumable = (isKept || isOfRuntime(stored)) && !isFenced(committed.share, networkId);
      const shown = shownUse(stored);
      const grant = { id, stamp: shown.stamp, isKept, isResumable };
      revoked.delete(keyOf(stored));
      const use = this.apply(shown, { kind: 'granted', grant, shown });
      // Invariant (P1): a new grant of the first address may have come with another IPv6 address.
      if (addresses.some((text) => !use.addresses.includes(text)))
        this.apply(use, { kind: 'note', facts: { addresses } });
    }
    for (const key of revoked) {
      const use = this.at(key)?.use;
      if (use !== undefined && isWorthSaving(use))
        this.apply(use, { kind: 'revoked', facts: { description: undefined } });
      else this.#addresses.delete(key);
    }
  }

  newerUses(): NewerUse[] {
    const { committed, link } = this.options;
    const { share } = committed;
    return [...this.#ahead].flatMap((key) => {
      const { use } = this.at(key) as OwnAddress;
      const stored = this.stored(key) as ShareEndpoint;
      // The first backend of a service gets its names together with the service's address.
      const waits =
        stored.id === use.id && !stored.isKept && isRunning(use) && !link.isOverdue(key);
      const named = waits && { ...use.description, placement: placementOfUse(use, stored, share) };
      if (named && lacksAddress(share, use.networkId, named, expectsReplicas(named))) return [];
      return newerUseOf(use, stored, committed);
    });
  }

  #step(before: OwnAddress, input: Input<OwnEndpoint>): ReturnType<typeof step<OwnEndpoint>> {
    return step(before, input, this.options.writer, this.options.leastVersion);
  }

  /** A device is no container: it has no use, and does not end with a boot. */
  readonly #isOwn = (endpoint: ShareEndpoint | undefined): endpoint is ShareEndpoint =>
    endpoint?.host === this.options.hostId && endpoint.device === undefined;

  #forget(key: string): void {
    this.#addresses.delete(key);
    this.#ended.delete(key);
    this.options.mailbox.post({ kind: 'save', change: { key, own: null } });
  }
}

function isWorthSaving({ stamp, container }: OwnEndpoint): boolean {
  return isWritten(stamp) || container !== undefined;
}
