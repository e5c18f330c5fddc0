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
  ShareRule,
  ShareService,
} from '@skein/contracts';
import { emptyDelta, KeptShare, type TunnelPeer } from '@skein/share';

/** An item before and after a change. Absent where it did not exist. */
export interface ItemChange<Item> {
  readonly before: Item | undefined;
  readonly after: Item | undefined;
}
export type EndpointChange = ItemChange<ShareEndpoint>;
export type ServiceChange = ItemChange<ShareService>;
export type RuleChange = ItemChange<ShareRule>;
export type RecordChange = ItemChange<ShareRecord>;

export interface ShareChanges {
  readonly endpoints: readonly EndpointChange[];
  readonly services: readonly ServiceChange[];
  readonly rules?: readonly RuleChange[];
  readonly records?: readonly RecordChange[];
}

/** By id: each changed item as it was before its first change. */
interface Replaced {
  readonly endpoints: Map<string, ShareEndpoint | undefined>;
  readonly services: Map<string, ShareService | undefined>;
  readonly rules: Map<string, ShareRule | undefined>;
  readonly records: Map<string, ShareRecord | undefined>;
}

export type ProgramRequest = ParsedRequestOf<typeof programContract>;
export type ProgramReply = ReplyOf<typeof programContract>;
/** A complete push. PushParts joins those that were split. */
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
  /** Since the last call of `changes`. Null if not only endpoints, services and rules have changed. */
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
    return this.#kept.endpoint(id);
  }

  service(id: string): ShareService | undefined {
    return this.#kept.service(id);
  }

  /** Begins with the share that an earlier run has saved. The revision stays 0, so the registry's first snapshot replaces it. */
  restore(share: Share): void {
    this.#kept.replace(share);
    this.#isKnown = true;
    [this.#share, this.#peers, this.#changed] = [null, null, null];
  }

  /**
   * The changes since the last call, if only endpoints, services and rules have changed and each host still has endpoints in
   * the same networks. Otherwise null.
   */
  changes(): ShareChanges | null {
    const changed = this.#changed;
    this.#changed = {
      endpoints: new Map(),
      services: new Map(),
      rules: new Map(),
      records: new Map(),
    };
    if (changed === null) return null;
    const kept = this.#kept;
    return {
      endpoints: [...changed.endpoints].map(([id, before]) => ({
        before,
        after: kept.endpoint(id),
      })),
      services: [...changed.services].map(([id, before]) => ({ before, after: kept.service(id) })),
      rules: [...changed.rules].map(([id, before]) => ({ before, after: kept.rule(id) })),
      records: [...changed.records].map(([id, before]) => ({ before, after: kept.record(id) })),
    };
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
      const back = this.#inverse(push.delta);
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

  #noteChanges({ put, removed }: ShareDelta): void {
    if (put.peers?.length || removed.peers?.length) this.#peers = null;
    const others = [put.hosts, put.networks, removed.hosts, removed.networks];
    if (others.some((items) => items.length > 0)) this.#changed = null;
    if (this.#changed === null) return;
    noteFirst(this.#changed.endpoints, put.endpoints, removed.endpoints);
    noteFirst(this.#changed.services, put.services, removed.services);
    noteFirst(this.#changed.rules, put.rules, removed.rules);
    noteFirst(this.#changed.records, put.records, removed.records);
  }

  /** The delta that reverts this one. */
  #inverse({ put, removed }: ShareDelta): ShareDelta {
    const back = emptyDelta();
    const revert = <Item>(
      kind: keyof Share,
      into: Item[],
      known: (id: string) => Item | undefined,
    ) => {
      for (const id of [...(put[kind] ?? []).map((item) => item.id), ...(removed[kind] ?? [])]) {
        const item = known(id);
        if (item === undefined) (back.removed[kind] ??= []).push(id);
        else into.push(item);
      }
    };
    revert('hosts', back.put.hosts, (id) => this.#kept.host(id));
    revert('peers', (back.put.peers = []), (id) => this.#kept.peer(id));
    revert('networks', back.put.networks, (id) => this.#kept.network(id));
    revert('endpoints', back.put.endpoints, (id) => this.#kept.endpoint(id));
    revert('services', (back.put.services = []), (id) => this.#kept.service(id));
    revert('rules', (back.put.rules = []), (id) => this.#kept.rule(id));
    revert('records', (back.put.records = []), (id) => this.#kept.record(id));
    return back;
  }
}

function noteFirst<Item extends { readonly id: string }>(
  noted: Map<string, Item | undefined>,
  earlier: readonly Item[] = [],
  added: readonly string[] = [],
): void {
  for (const item of earlier) if (!noted.has(item.id)) noted.set(item.id, item);
  for (const id of added) if (!noted.has(id)) noted.set(id, undefined);
}

type Part = Extract<ProgramRequest, { kind: 'part' }>;

/**
 * Joins a push that was split because it is too large for one message. Keeps the parts of one push at a time, and
 * returns it when it is complete.
 */
export class PushParts {
  /** All parts of one push, in order and without gaps. Kept after the last part, which may be repeated. */
  #held: Part[] = [];

  /**
   * Returns the push once it is complete. A number: this many parts have arrived, and the next one is needed. Null: a
   * newer push has replaced this one.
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

function isSamePush(one: Part, other: Part): boolean {
  const names = ['fencing', 'base', 'revision', 'digest', 'parts'] as const;
  return names.every((name) => one[name] === other[name]);
}

/** Whether `one` is from an earlier registry or of an earlier revision than `other`. */
function isOlder(one: Part, other: Part): boolean {
  const [fencing = 0, otherFencing = 0] = [one.fencing, other.fencing];
  return fencing === otherFencing ? one.revision < other.revision : fencing < otherFencing;
}

function joined(
  parts: readonly Part[],
  { fencing, knowsPolicies, base, revision, digest }: Part,
): Push {
  const all = parts.map((part) => part.delta);
  const services = all.flatMap((delta) => delta.put.services ?? []);
  const peers = all.flatMap((delta) => delta.put.peers ?? []);
  const rules = all.flatMap((delta) => delta.put.rules ?? []);
  const records = all.flatMap((delta) => delta.put.records ?? []);
  const put = {
    hosts: all.flatMap((delta) => delta.put.hosts),
    ...(peers.length === 0 ? {} : { peers }),
    networks: all.flatMap((delta) => delta.put.networks),
    endpoints: all.flatMap((delta) => delta.put.endpoints),
    ...(services.length === 0 ? {} : { services }),
    ...(rules.length === 0 ? {} : { rules }),
    ...(records.length === 0 ? {} : { records }),
  };
  const head = { ...(fencing === undefined ? {} : { fencing }), revision, digest };
  if (base === undefined)
    return { kind: 'snapshot', ...head, share: put, ...(knowsPolicies && { knowsPolicies }) };
  const removed: ShareDelta['removed'] = {
    hosts: all.flatMap((delta) => delta.removed.hosts),
    peers: all.flatMap((delta) => delta.removed.peers ?? []),
    networks: all.flatMap((delta) => delta.removed.networks),
    endpoints: all.flatMap((delta) => delta.removed.endpoints),
    services: all.flatMap((delta) => delta.removed.services ?? []),
    rules: all.flatMap((delta) => delta.removed.rules ?? []),
    records: all.flatMap((delta) => delta.removed.records ?? []),
  };
  return { kind: 'delta', ...head, base, delta: { put, removed } };
}
