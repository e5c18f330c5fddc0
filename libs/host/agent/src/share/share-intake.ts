// The share as received from the registry: joins pushes that were split, applies snapshots and deltas, and refuses
// those that don't fit.

import type {
  ParsedRequestOf,
  programContract,
  ReplyOf,
  Share,
  ShareDelta,
  ShareEndpoint,
  ShareRecord,
  ShareService,
} from '@skein/contracts';
import type { ItemChange } from '@skein/dataplane';
import { addChange, changesIn, emptyDelta, KeptShare } from '@skein/share';
import type { ItemOf, ShareKind, TunnelPeer } from '@skein/share';

export type EndpointChange = ItemChange<ShareEndpoint>;
export type ServiceChange = ItemChange<ShareService>;
export type RecordChange = ItemChange<ShareRecord>;

/** The kinds that a host programs item by item. For any other, it programs the whole share. */
const itemizedKinds = ['endpoints', 'services', 'rules', 'records'] as const;
type ItemizedKind = (typeof itemizedKinds)[number];
const isItemized = (kind: ShareKind): kind is ItemizedKind =>
  itemizedKinds.some((name) => name === kind);

type ChangesByKind = { readonly [Kind in ItemizedKind]: readonly ItemChange<ItemOf<Kind>>[] };
export type ShareChanges = Partial<ChangesByKind> & Pick<ChangesByKind, 'endpoints' | 'services'>;

/** By id: each changed item as it was before its first change. */
type Replaced = Record<ItemizedKind, Map<string, ItemOf<ShareKind> | undefined>>;

function byItemizedKind<Value>(
  valueOf: (kind: ItemizedKind) => Value,
): Record<ItemizedKind, Value> {
  const entries = itemizedKinds.map((kind) => [kind, valueOf(kind)]);
  return Object.fromEntries(entries) as Record<ItemizedKind, Value>;
}

export type ProgramRequest = ParsedRequestOf<typeof programContract>;
export type ProgramReply = ReplyOf<typeof programContract>;
/** A complete push. PushChunks joins those that were split. */
export type Push = Exclude<ProgramRequest, { kind: 'part' }>;

export class ShareIntake {
  readonly #kept = new KeptShare();
  #revision = 0;
  #isKnown = false;
  /**
   * The highest fencing token so far. Pushes with a lower one come from a registry that was replaced, and are refused
   * (P2).
   */
  #fencing = 0;
  #share: Share | null = null;
  #peers: readonly TunnelPeer[] | null = null;
  /** Since the last call of `changes`. Null if the whole share must be programmed. */
  #changed: Replaced | null = null;

  /** `amend` gives the share to program in place of the one that was received. */
  constructor(readonly amend = (share: Share): Share => share) {}

  /** Revision of the last accepted push. 0 before the first. */
  get revision(): number {
    return this.#revision;
  }

  /** False before the first push or the saved share. The share is empty then, which does not mean that the host has left its networks. */
  get isKnown(): boolean {
    return this.#isKnown;
  }

  /** The share without amendments. */
  get received(): Share {
    return this.#kept.toShare();
  }

  get digest(): string {
    return this.#kept.digest;
  }

  get share(): Share {
    this.#share ??= this.#isKnown ? this.amend(this.received) : this.received;
    return this.#share;
  }

  /** The same list until one of them changes. */
  get peers(): readonly TunnelPeer[] {
    return (this.#peers ??= this.share.peers ?? []);
  }

  /** The committed endpoint, if it is in this share. */
  endpoint(id: string): ShareEndpoint | undefined {
    return this.#kept.get('endpoints', id);
  }

  service(id: string): ShareService | undefined {
    return this.#kept.get('services', id);
  }

  /** Begins with the share that an earlier run has saved. The revision stays 0, so the registry's first snapshot replaces it. */
  restore(share: Share): void {
    this.#kept.replace(share);
    this.#isKnown = true;
    [this.#share, this.#peers, this.#changed] = [null, null, null];
  }

  /**
   * Returns the changes since the last call, if all are of itemized kinds and each host still has
   * endpoints in the same networks. Otherwise null.
   */
  changes(): ShareChanges | null {
    const changed = this.#changed;
    this.#changed = byItemizedKind(() => new Map());
    if (changed === null) return null;
    return byItemizedKind((kind) =>
      [...changed[kind]].map(([id, before]) => ({ before, after: this.#kept.get(kind, id) })),
    ) as ShareChanges;
  }

  /** Returns false if the push doesn't fit. Then nothing has changed, and a snapshot is needed. */
  take(push: Push, admits?: (share: Share) => boolean): boolean {
    const { fencing = this.#fencing } = push;
    if (fencing < this.#fencing) return false;
    this.#fencing = fencing;
    // A late or repeated push would restore endpoints that were deleted since.
    if (push.revision < this.#revision) return false;
    // The registry repeats a push if the answer was lost.
    const isRepeated = push.revision === this.#revision && push.digest === this.#kept.digest;
    if (isRepeated && this.#isKnown) return true;
    if (push.kind === 'snapshot') {
      const before = this.#kept.toShare();
      if (admits?.(push.share) === false) return false;
      this.#kept.replace(push.share);
      if (this.#kept.digest !== push.digest) {
        this.#kept.replace(before);
        this.#changed = null;
        return false;
      }
      this.#changed = null;
    } else {
      if (this.#revision === 0 || push.base !== this.#revision) return false;
      const back = this.#kept.inverseOf(push.delta);
      const { participation } = this.#kept;
      this.#kept.apply(push.delta);
      if (this.#kept.digest !== push.digest) {
        this.#kept.apply(back);
        return false;
      }
      if (this.#kept.participation !== participation) this.#changed = null;
      this.#noteChanges(back);
    }
    this.#revision = push.revision;
    this.#isKnown = true;
    this.#share = null;
    if (this.#changed === null) this.#peers = null;
    return true;
  }

  #noteChanges(inverse: ShareDelta): void {
    for (const [kind, id, before] of changesIn(inverse)) {
      // The tunnel follows its peers by itself.
      if (kind === 'peers') this.#peers = null;
      else if (!isItemized(kind)) this.#changed = null;
      else if (this.#changed?.[kind].has(id) === false) this.#changed[kind].set(id, before);
    }
  }
}

type Chunk = Extract<ProgramRequest, { kind: 'part' }>;

/**
 * Joins a push that was split because it is too large for one message. Keeps the parts of one push at a time, and
 * returns it when it is complete.
 */
export class PushChunks {
  /**
   * All chunks of one push, in order and without gaps. Kept after the last chunk, which may be
   * repeated.
   */
  #held: Chunk[] = [];

  /**
   * Returns the push once it is complete. A number: this many chunks have arrived, and the next one
   * is needed. Null: a newer push has replaced this one.
   */
  take(request: ProgramRequest): Push | number | null {
    if (request.kind !== 'part') return request;
    const [first] = this.#held;
    if (first !== undefined && !isSamePush(first, request)) {
      if (isOlder(request, first)) return null;
      this.#held = [];
    }
    if (request.part === this.#held.length + 1) this.#held.push(request);
    const isWhole = this.#held.length === request.parts && request.part === request.parts;
    return isWhole ? joined(this.#held, request) : this.#held.length;
  }
}

function isSamePush(one: Chunk, other: Chunk): boolean {
  const names = ['fencing', 'base', 'revision', 'digest', 'parts'] as const;
  return names.every((name) => one[name] === other[name]);
}

/** Whether `one` is from an earlier registry or of an earlier revision than `other`. */
function isOlder(one: Chunk, other: Chunk): boolean {
  const [fencing = 0, otherFencing = 0] = [one.fencing, other.fencing];
  return fencing === otherFencing ? one.revision < other.revision : fencing < otherFencing;
}

function joined(chunks: readonly Chunk[], { fencing, base, revision, digest }: Chunk): Push {
  const delta = emptyDelta();
  for (const chunk of chunks)
    for (const change of changesIn(chunk.delta)) addChange(delta, ...change);
  const head = { ...(fencing === undefined ? {} : { fencing }), revision, digest };
  if (base === undefined) return { kind: 'snapshot', ...head, share: delta.put };
  return { kind: 'delta', ...head, base, delta };
}
