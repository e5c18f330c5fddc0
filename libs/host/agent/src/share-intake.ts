// The share as received from the registry: joins pushes that were split, applies snapshots and deltas, and refuses
// those that don't fit.

import type {
  ParsedRequestOf,
  programContract,
  Share,
  ShareDelta,
  ShareEndpoint,
} from '@skein/contracts';
import { KeptShare } from '@skein/share';

/** An endpoint before and after a change. Absent where it did not exist. */
export interface EndpointChange {
  readonly before: ShareEndpoint | undefined;
  readonly after: ShareEndpoint | undefined;
}

export type ProgramRequest = ParsedRequestOf<typeof programContract>;
/** A complete push. PushParts joins those that were split. */
export type Push = Exclude<ProgramRequest, { kind: 'part' }>;

export class ShareIntake {
  readonly #kept = new KeptShare();
  #revision = 0;
  /**
   * The highest fencing token so far. Pushes with a lower one come from a registry that was replaced, and are refused
   * (P2).
   */
  #fencing = 0;
  #share: Share | null = null;
  /** Changes by endpoint id since the last call of `changes`. Null if not only endpoints have changed. */
  #changed: Map<string, EndpointChange> | null = null;

  /** Revision of the last accepted push. 0 before the first. */
  get revision(): number {
    return this.#revision;
  }

  get digest(): string {
    return this.#kept.digest;
  }

  get share(): Share {
    this.#share ??= this.#kept.toShare();
    return this.#share;
  }

  /** The committed endpoint, if it is in this share. */
  endpoint(id: string): ShareEndpoint | undefined {
    return this.#kept.endpoint(id);
  }

  /**
   * The changes since the last call, if only endpoints have changed and each host still has endpoints in the same
   * networks. Otherwise null.
   */
  changes(): readonly EndpointChange[] | null {
    const changed = this.#changed;
    this.#changed = new Map();
    return changed === null ? null : [...changed.values()];
  }

  /** Returns false if the push doesn't fit. Then nothing has changed, and a snapshot is needed. */
  take(push: Push): boolean {
    const { fencing = this.#fencing } = push;
    if (fencing < this.#fencing) return false;
    this.#fencing = fencing;
    // A late or repeated push would restore endpoints that were deleted since.
    if (push.revision < this.#revision) return false;
    // The registry repeats a push if the answer was lost.
    if (push.revision === this.#revision && push.digest === this.#kept.digest) return true;
    if (push.kind === 'snapshot') {
      const before = this.share;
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
    this.#share = null;
    return true;
  }

  #noteChanges({ put, removed }: ShareDelta): void {
    const others = [put.hosts, put.networks, removed.hosts, removed.networks];
    if (others.some((items) => items.length > 0)) this.#changed = null;
    if (this.#changed === null) return;
    const noted: [string, ShareEndpoint | undefined][] = [
      ...put.endpoints.map((before): [string, ShareEndpoint] => [before.id, before]),
      ...removed.endpoints.map((id): [string, undefined] => [id, undefined]),
    ];
    for (const [id, before] of noted) {
      const first = this.#changed.get(id);
      const change = { before: first === undefined ? before : first.before };
      this.#changed.set(id, { ...change, after: this.#kept.endpoint(id) });
    }
  }

  /** The delta that reverts this one. */
  #inverse({ put, removed }: ShareDelta): ShareDelta {
    const back: ShareDelta = {
      put: { hosts: [], networks: [], endpoints: [] },
      removed: { hosts: [], networks: [], endpoints: [] },
    };
    for (const id of [...put.hosts.map((item) => item.id), ...removed.hosts]) {
      const known = this.#kept.host(id);
      if (known === undefined) back.removed.hosts.push(id);
      else back.put.hosts.push(known);
    }
    for (const id of [...put.networks.map((item) => item.id), ...removed.networks]) {
      const known = this.#kept.network(id);
      if (known === undefined) back.removed.networks.push(id);
      else back.put.networks.push(known);
    }
    for (const id of [...put.endpoints.map((item) => item.id), ...removed.endpoints]) {
      const known = this.#kept.endpoint(id);
      if (known === undefined) back.removed.endpoints.push(id);
      else back.put.endpoints.push(known);
    }
    return back;
  }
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

function joined(parts: readonly Part[], { fencing, base, revision, digest }: Part): Push {
  const all = parts.map((part) => part.delta);
  const put = {
    hosts: all.flatMap((delta) => delta.put.hosts),
    networks: all.flatMap((delta) => delta.put.networks),
    endpoints: all.flatMap((delta) => delta.put.endpoints),
  };
  const head = { ...(fencing === undefined ? {} : { fencing }), revision, digest };
  if (base === undefined) return { kind: 'snapshot', ...head, share: put };
  const removed: ShareDelta['removed'] = {
    hosts: all.flatMap((delta) => delta.removed.hosts),
    networks: all.flatMap((delta) => delta.removed.networks),
    endpoints: all.flatMap((delta) => delta.removed.endpoints),
  };
  return { kind: 'delta', ...head, base, delta: { put, removed } };
}
