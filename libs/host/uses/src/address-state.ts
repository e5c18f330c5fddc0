// What a host does with one of its addresses. `step` takes an input, and returns the next state and
// its effects.
//
//          start          plugged         stop          release          revoked
// stopped ──────► starting ──────► running ────► stopped ──────► released ──────► ended
//
// Invariant (P1): a container starts only on addresses that the host's share grants to it.
// Invariant (P14): a use stops running only by `stop`, which comes from the container's runtime, or
// because its grant has ended. If anybody has another version of it, the host outbids that.

import type { Stamp } from '@skein/share';
import { isSameStamp, outranks, stampUnder } from './order';

/** The committed endpoint with the addresses. */
export interface Grant {
  readonly id: string;
  readonly stamp: Stamp;
  readonly isKept: boolean;
  /** False in a fenced network, and for an endpoint that was attached by a request. */
  readonly isResumable: boolean;
}

/** The caller adds the facts about the container, such as its MAC and its names. */
export interface Use {
  /** A container gets a new id with each start. */
  readonly id: string;
  /**
   * - `starting`: the runtime still waits, so the start can fail.
   * - `stopped`: the host may use the addresses again.
   * - `released`: the host gives the addresses back.
   * - `ended`: the grant has ended. The use remains for hosts that have missed that.
   */
  readonly state: 'starting' | 'running' | 'stopped' | 'released' | 'ended';
  readonly stamp: Stamp;
}

export interface AddressState<Facts extends Use> {
  /** Only the use is saved. */
  readonly use: Facts;
  /** Absent until the host has a share, and after the grant has ended. */
  readonly grant?: Grant | undefined;
  /** The host asks the store to grant the addresses of a running container again. */
  readonly claim?: 'due' | 'refused' | undefined;
}

export type Input<Facts extends Use> =
  // From the container runtime. A `note` concerns only this host, so it makes no new version.
  | { readonly kind: 'start' | 'describe' | 'note'; readonly facts: Partial<Facts> }
  | { readonly kind: 'plugged' | 'release' }
  | { readonly kind: 'stop'; readonly mayReturn: boolean }
  // From the share. `shown` is the use as the committed endpoint shows it.
  | { readonly kind: 'granted'; readonly grant: Grant; readonly shown: Facts }
  | { readonly kind: 'revoked'; readonly facts?: Partial<Facts> }
  // A whole share lacks the addresses, and the host has not taken that share yet.
  | { readonly kind: 'missing' }
  // From the registry, which answers the report of `sent`.
  | { readonly kind: 'taken' | 'refused'; readonly sent: AddressState<Facts> }
  // From another host, which knows this stamp for the addresses.
  | { readonly kind: 'objected'; readonly stamp: Stamp };

/** `save` the use, `program` the kernel with it, or `report` it until the store has it. */
export type Effect = 'save' | 'program' | 'report';

/** `writer` is different for each start of the agent. It writes no version below `leastVersion`. */
export function step<Facts extends Use>(
  before: AddressState<Facts>,
  input: Input<Facts>,
  writer: string,
  leastVersion = 0,
): { readonly after: AddressState<Facts>; readonly effects: readonly Effect[] } {
  let after = next(before, input, writer);
  const { stamp } = after.use;
  const isRewritten = stamp !== before.use.stamp;
  if (isRewritten && stamp.writer === writer && stamp.version < leastVersion)
    after = { ...after, use: { ...after.use, stamp: { ...stamp, version: leastVersion } } };
  const effects: Effect[] = [];
  if (after.use !== before.use) effects.push('save');
  if (isRewritten || isAhead(after) !== isAhead(before)) effects.push('program');
  if (isAhead(after) || after.claim === 'due') effects.push('report');
  return { after, effects };
}

export function isRunning({ state }: Pick<Use, 'state'>): boolean {
  return state === 'starting' || state === 'running';
}

/** Whether the committed endpoint does not show the use yet. */
export function isAhead({ use, grant }: AddressState<Use>): boolean {
  if (grant === undefined) return false;
  return !isSameStamp(use.stamp, grant.stamp) || !agrees(use, grant);
}

/**
 * Whether the host may take a whole share that lacks the addresses. Such a share does not say why
 * they are gone. The host may have started the container from an outdated disk, and then the
 * addresses are probably still free.
 */
export function mayRevoke({ use, claim }: AddressState<Use>): boolean {
  return !isRunning(use) || claim === 'refused';
}

function next<Facts extends Use>(
  before: AddressState<Facts>,
  input: Input<Facts>,
  writer: string,
): AddressState<Facts> {
  const { use, grant } = before;
  const write = (change: Partial<Use>): AddressState<Facts> => ({
    grant,
    use: rewritten({ ...use, ...change }, use.stamp, writer),
  });
  switch (input.kind) {
    case 'start':
      if (use.state !== 'stopped' || grant === undefined) return before;
      return write({ ...input.facts, state: 'starting' });
    case 'plugged':
      return use.state === 'starting' ? { ...before, use: { ...use, state: 'running' } } : before;
    case 'describe':
      return { ...before, ...write(input.facts) };
    case 'note':
      return { ...before, use: { ...use, ...input.facts } };
    case 'stop': {
      const isKept = input.mayReturn && grant?.isResumable !== false;
      return isRunning(use) ? write({ state: isKept ? 'stopped' : 'released' }) : before;
    }
    case 'release':
      return use.state === 'stopped' ? write({ state: 'released' }) : before;
    case 'granted':
      return { grant: input.grant, use: underGrant(use, input, writer) };
    case 'revoked':
      return { use: use.state === 'ended' ? use : write({ ...input.facts, state: 'ended' }).use };
    case 'missing':
      return mayRevoke(before) ? before : { ...before, claim: 'due' };
    case 'taken':
      return input.sent.claim === 'due' ? { ...before, claim: undefined } : before;
    case 'refused':
      if (input.sent.use.id !== use.id) return before;
      if (use.state === 'starting') return write({ state: 'stopped' });
      return input.sent.claim === 'due' ? { ...before, claim: 'refused' } : before;
    case 'objected': {
      const told = stampUnder(input.stamp.grant, use.stamp);
      if (outranks(told, input.stamp) || isSameStamp(told, input.stamp)) return before;
      return { ...before, use: rewritten(use, stampUnder(use.stamp.grant, input.stamp), writer) };
    }
  }
}

/** Returns the use that the host goes by, now that its share has this grant. */
function underGrant<Facts extends Use>(
  known: Facts,
  { grant, shown }: { readonly grant: Grant; readonly shown: Facts },
  writer: string,
): Facts {
  const use = isReplaced(known, grant, writer) ? shown : known;
  if (use.state === 'ended' || (use.state === 'stopped' && !grant.isResumable))
    return rewritten(
      { ...use, ...shown, stamp: use.stamp, state: 'released' },
      grant.stamp,
      writer,
    );
  const isShown = isSameStamp(use.stamp, grant.stamp) && agrees(use, grant);
  return isShown || outranks(use.stamp, grant.stamp) ? use : rewritten(use, grant.stamp, writer);
}

/** Whether the committed endpoint was attached after the known use had ended. */
function isReplaced(use: Use, grant: Grant, writer: string): boolean {
  const isNewGrant = grant.stamp.grant !== use.stamp.grant;
  // A late claim or a restore can bring back a grant that has ended.
  if (use.state === 'ended') return isNewGrant || !grant.isResumable;
  if (grant.id === use.id || grant.isKept) return false;
  if (!grant.isResumable) return isNewGrant;
  // The registry stops the endpoints of earlier boots. So this one has started during this boot,
  // and an earlier start of the agent has failed to save that.
  const isLater = isNewGrant ? !isRunning(use) : outranks(grant.stamp, use.stamp);
  return isLater && use.stamp.writer !== writer;
}

function agrees(use: Use, grant: Grant): boolean {
  return grant.isKept ? use.state === 'stopped' : isRunning(use) && use.id === grant.id;
}

/** Returns the use with a stamp that outranks its own and `other`, under the grant of `other`. */
function rewritten<Facts extends Use>(use: Facts, other: Stamp, writer: string): Facts {
  const version = Math.max(use.stamp.version, other.version) + 1;
  return { ...use, stamp: { grant: other.grant, version, writer } };
}
