// This host's addresses, and what it uses each for. The core in libs/host/uses decides. This class
// gives it the share as inputs, and passes its effects on.

import type { Share, ShareEndpoint } from '@skein/contracts';
import { isOfRuntime, stampOf, type Stamp } from '@skein/share';
import {
  isAhead,
  isRunning,
  isWritten,
  mayRevoke,
  step,
  type Holding,
  type Input,
} from '@skein/uses';
import { isFenced, keyOf, type Correction, type CorrectionSource } from './current-share';
import type { ShareChanges, ShareIntake } from './share-intake';
import { correctionOf, lacksAddress } from './own-items';
import { shownUse, type OwnEndpoint } from './own-endpoint';

export interface OwnUsesOptions {
  readonly hostId: string;
  /** Differs for each start of the agent. */
  readonly writer: string;
  readonly committed: ShareIntake;
  /** The uses of the agent's last run. */
  readonly saved: readonly OwnEndpoint[];
  readonly hasRebooted: boolean;
  /** Whether the registry is expected to take the use with this key in a moment. */
  readonly isOnItsWay: (key: string) => boolean;
  /** Null: the use is forgotten. */
  readonly save: (key: string, own: OwnEndpoint | null) => void;
  readonly program: () => void;
  /** Called after each input, with whether the use must be reported. */
  readonly onStep: (key: string, isReportDue: boolean) => void;
}

export type OwnHolding = Holding<OwnEndpoint>;

/** Ended uses are remembered, so that a container that is created again can ask for its address. */
const maxEnded = 1_000;

export class OwnUses implements CorrectionSource {
  readonly #options: OwnUsesOptions;
  /** By key, in the order of their last change. */
  readonly #holdings = new Map<string, OwnHolding>();
  /** The keys of the uses that the committed share does not show yet. */
  readonly #ahead = new Set<string>();
  /** The keys of the ended uses, oldest first. */
  readonly #ended = new Set<string>();

  constructor(options: OwnUsesOptions) {
    this.#options = options;
    for (const use of options.saved) {
      // The addresses of a container that was never named become a spare.
      const stop = { kind: 'stop', mayReturn: isOfRuntime(use) } as const;
      const holding = options.hasRebooted ? step({ use }, stop, options.writer).holding : { use };
      this.#holdings.set(keyOf(use), holding);
    }
  }

  /** All uses but those that say no more than the share. */
  get records(): OwnEndpoint[] {
    return [...this.#holdings.values()].flatMap(({ use }) => (isWorthSaving(use) ? use : []));
  }

  /** The uses whose addresses a container may get again, the last to stop first. */
  get stopped(): OwnEndpoint[] {
    return this.idle.filter(({ state }) => state === 'stopped').reverse();
  }

  /** The stopped uses, and the released ones, which a power cut can make stopped again (P1). */
  get idle(): OwnEndpoint[] {
    const granted = [...this.#holdings.values()].filter(({ grant }) => grant?.isResumable);
    return granted.flatMap(({ use }) => (isRunning(use) ? [] : use));
  }

  get aheadKeys(): ReadonlySet<string> {
    return this.#ahead;
  }

  at(key: string): OwnHolding | undefined {
    return this.#holdings.get(key);
  }

  /** Returns the committed endpoint with the addresses. */
  stored(key: string): ShareEndpoint | undefined {
    return this.#options.committed.endpoint(this.at(key)?.grant?.id ?? '');
  }

  /** Returns the present use of the granted addresses that this id has, or has in the store. */
  find(id: string): OwnEndpoint | undefined {
    const stored = this.#options.committed.endpoint(id);
    const holding = stored
      ? this.at(keyOf(stored))
      : [...this.#holdings.values()].find(({ use }) => use.id === id);
    return holding?.grant && holding.use;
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
    const { writer, save, program, onStep } = this.#options;
    const key = keyOf(use);
    const before = this.at(key) ?? { use };
    const { holding, effects } = step(before, input, writer);
    if (effects.includes('save')) this.#holdings.delete(key);
    this.#holdings.set(key, holding);
    this.#ahead[isAhead(holding) ? 'add' : 'delete'](key);
    this.#ended[holding.use.state === 'ended' ? 'add' : 'delete'](key);
    if (effects.includes('save')) save(key, holding.use);
    // A share is programmed anyway.
    if (effects.includes('program') && !['granted', 'revoked'].includes(input.kind)) program();
    onStep(key, effects.includes('report'));
    const [oldest] = this.#ended;
    if (oldest !== undefined && this.#ended.size > maxEnded) this.#forget(oldest);
    return holding.use;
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
    const missing = [...this.#holdings.values()].filter((holding) => {
      const isResumable = holding.grant?.isResumable ?? isOfRuntime(holding.use);
      return isResumable && !mayRevoke(holding) && !granted.has(keyOf(holding.use));
    });
    for (const { use } of missing) this.apply(use, { kind: 'missing' });
    return missing.length === 0;
  }

  follow(changes: ShareChanges | null): void {
    const { committed } = this.#options;
    const before = changes?.endpoints.map((change) => change.before).filter(this.#isOwn);
    const after = changes?.endpoints.map((change) => change.after) ?? committed.share.endpoints;
    const revoked = new Set(before?.map(keyOf) ?? this.#holdings.keys());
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
      else this.#holdings.delete(key);
    }
  }

  corrections(): Correction[] {
    const { committed, isOnItsWay } = this.#options;
    return [...this.#ahead].flatMap((key) => {
      const { use } = this.at(key) as OwnHolding;
      const stored = this.stored(key) as ShareEndpoint;
      // The first backend of a service gets its names together with the service's address.
      const waits = stored.id === use.id && !stored.isKept && isRunning(use) && isOnItsWay(key);
      if (waits && lacksAddress(committed.share, use.networkId, use.description)) return [];
      return correctionOf(use, stored, committed);
    });
  }

  readonly #isOwn = (endpoint: ShareEndpoint | undefined): endpoint is ShareEndpoint =>
    endpoint?.host === this.#options.hostId;

  #forget(key: string): void {
    this.#holdings.delete(key);
    this.#ended.delete(key);
    this.#options.save(key, null);
  }
}

function isWorthSaving({ stamp, container }: OwnEndpoint): boolean {
  return isWritten(stamp) || container !== undefined;
}
