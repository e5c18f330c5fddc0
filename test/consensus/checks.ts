// Checks a run: compares the answers to clients and the events of watches with the committed log. Each check returns the faults as text.

import { isDeepStrictEqual } from 'node:util';
import { checkLinearizable, type Operation, type SequentialModel } from '@skein/simulation';
import type { KeyValue, RangeReply } from '@skein/store';
import type { Asked, Recorded } from './history';
import type { Replay } from './replay';
import type { Watched } from './workload';

const plain = (value: unknown): unknown => JSON.parse(JSON.stringify(value ?? null));
const told = ({ asked, once }: Recorded): string => `${JSON.stringify(asked)} (${once})`;

/** Every acknowledged write must be in the log with the same answer, and no refused request may have taken effect. */
export function checkAnswers(operations: readonly Recorded[], { writes }: Replay): string[] {
  return operations.flatMap((operation) => {
    const { once, ending } = operation;
    if (once === null || ending.kind === 'unknown') return [];
    const applied = writes.get(once);
    if (ending.kind === 'refused') {
      const tookEffect = applied?.outcome.ok === true;
      return tookEffect ? [`refused with ${ending.code} but executed: ${told(operation)}`] : [];
    }
    if (applied === undefined) return [`acknowledged but not in the log: ${told(operation)}`];
    const { outcome } = applied;
    if (outcome.ok && isDeepStrictEqual(plain(outcome.reply), plain(ending.reply))) return [];
    return [`answer differs from the log: ${told(operation)}`];
  });
}

/** No value may be written twice: a repeated request must be executed once. */
export function checkOnce({ events }: Replay): string[] {
  const seen = new Set<string>();
  return events.flatMap(({ events: each }) =>
    each.flatMap(({ type, kv }) => {
      const name = `${kv.key} = ${kv.value}`;
      if (type === 'delete') return [];
      const faults = seen.has(name) ? [`written twice: ${name}`] : [];
      seen.add(name);
      return faults;
    }),
  );
}

/**
 * Revisions must follow real time over all keys: a request that starts after another was answered must not have a lower revision, and a
 * write must have a higher one. A read must return exactly the state of its revision.
 */
export function checkRevisions(operations: readonly Recorded[], replay: Replay): string[] {
  const moments = operations.flatMap((operation) => {
    const place = placeOf(operation, replay);
    if (place === null) return [];
    const call = { at: operation.call, operation, place, isCall: true };
    if (operation.end === Infinity) return [call];
    return [call, { at: operation.end, operation, place, isCall: false }];
  });
  moments.sort((one, other) => one.at - other.at);
  let floor = 0;
  return moments.flatMap(({ operation, place, isCall }) => {
    if (!isCall) {
      floor = Math.max(floor, place.revision);
      return [];
    }
    const least = place.changes ? floor + 1 : floor;
    const faults = [];
    if (place.revision < least) {
      faults.push(`at revision ${place.revision}, after ${floor} was answered: ${told(operation)}`);
    }
    if (operation.asked.kind === 'get') faults.push(...contentFaults(operation, replay));
    return faults;
  });
}

function placeOf({ asked, once, ending }: Recorded, { writes }: Replay) {
  if (asked.kind === 'get') {
    if (ending.kind !== 'answered') return null;
    return { revision: (ending.reply as RangeReply).revision, changes: false };
  }
  const applied = once === null ? undefined : writes.get(once);
  if (applied?.outcome.ok !== true) return null;
  const { before, revision } = applied;
  return { revision, changes: revision > before };
}

function contentFaults(operation: Recorded, { versions }: Replay): string[] {
  const { asked, ending } = operation;
  if (asked.kind !== 'get' || ending.kind !== 'answered') return [];
  const { revision, kvs } = ending.reply as RangeReply;
  const then = versions.get(asked.key)?.findLast(({ modRevision }) => modRevision <= revision);
  const expected = then === undefined || then.version === 0 ? undefined : then;
  if (isDeepStrictEqual(plain(kvs[0]), plain(expected))) return [];
  return [`differs from the state at revision ${revision}: ${told(operation)}`];
}

interface RegisterUse {
  readonly key: string;
  readonly kind: 'put' | 'get' | 'swap' | 'delete';
  readonly value: string;
  readonly expected: string;
}

/** The value of a key, '' if there is none. Get, put and delete return the previous value; swap returns whether it was executed. */
const registers: SequentialModel<string, RegisterUse, string> = {
  initial: '',
  apply: (state, { kind, value, expected }, output) => {
    if (kind === 'swap') {
      const swaps = state === expected;
      if (output !== undefined && (output === 'swapped') !== swaps) return null;
      return swaps ? value : state;
    }
    if (output !== undefined && output !== state) return null;
    return kind === 'get' ? state : value;
  },
  keyOf: (state) => state,
};

/** One order must explain all answers for each shared key. Outcomes that no client knows are taken from the log. */
export function checkOrder(operations: readonly Recorded[], replay: Replay, end: number): string[] {
  const history = operations.flatMap((operation): Operation<RegisterUse, string>[] => {
    const input = useOf(operation.asked);
    if (input === undefined) return [];
    const reply = replyOf(operation, replay);
    if (reply === undefined) return [];
    const output = outputOf(input.kind, reply);
    return [{ call: operation.call, return: Math.min(operation.end, end), input, output }];
  });
  const { result, partition } = checkLinearizable(registers, history, ({ key }) => key, 20_000_000);
  return result === 'linearizable' ? [] : [`${result}: key ${partition}`];
}

function useOf(asked: Asked): RegisterUse | undefined {
  if (!('key' in asked) || !asked.key.startsWith('register/')) return undefined;
  return { value: '', expected: '', ...asked };
}

/** The answer, or the one that it would have got; undefined if the request was never executed. */
function replyOf({ once, ending }: Recorded, { writes }: Replay): unknown {
  if (ending.kind === 'answered') return ending.reply;
  const outcome = once === null ? undefined : writes.get(once)?.outcome;
  return outcome?.ok === true ? outcome.reply : undefined;
}

function outputOf(kind: RegisterUse['kind'], reply: unknown): string {
  if (kind === 'get') return (reply as RangeReply).kvs[0]?.value ?? '';
  if (kind === 'swap') return (reply as { succeeded: boolean }).succeeded ? 'swapped' : 'kept';
  const { previous } = reply as { previous?: KeyValue | KeyValue[] };
  return [previous].flat()[0]?.value ?? '';
}

/** Each watch must get every revision of its prefix, once, in order, complete, and with the replaced values. */
export function checkWatches(watched: readonly Watched[], { events }: Replay): string[] {
  return watched.flatMap(({ prefix, from, seen }, n) => {
    const expected = events
      .filter(({ revision }) => revision >= from)
      .map(({ revision, at, events: each }) => ({
        revision,
        at,
        events: each.filter(({ kv }) => kv.key.startsWith(prefix)),
      }))
      .filter(({ events: each }) => each.length > 0);
    const wrong = expected.findIndex(
      (each, at) => !isDeepStrictEqual(plain(each), plain(seen[at])),
    );
    if (wrong < 0 && seen.length === expected.length) return [];
    const place = wrong < 0 ? expected.length : wrong;
    return [
      `watch ${n} of '${prefix}' got revision ${seen[place]?.revision} instead of ${expected[place]?.revision}`,
    ];
  });
}

/** The clocks of two processes are read at slightly different times. */
const clockSlackMs = 20;

/** No lease may expire within its TTL after an acknowledged renewal, and none may be renewed after its end. */
export function checkLeases(
  operations: readonly Recorded[],
  { writes, expiredAt }: Replay,
): string[] {
  const leases = new Map<string, { ttlMs: number; heldUntil: number; endedAt: number }>();
  return operations.flatMap((operation) => {
    const { asked, calledAt, endedAt, once, ending } = operation;
    if (ending.kind !== 'answered') return [];
    if (asked.kind === 'grant') {
      const { lease, ttlMs } = ending.reply as { lease: string; ttlMs: number };
      const heldUntil = calledAt + ttlMs;
      leases.set(lease, { ttlMs, heldUntil, endedAt: Infinity });
      return earlyEnd(lease, heldUntil, expiredAt);
    }
    if (!('lease' in asked)) return [];
    const lease = leases.get(asked.lease);
    if (lease === undefined) return [];
    if (asked.kind === 'revoke' && once !== null && writes.has(once)) lease.endedAt = endedAt;
    if (asked.kind !== 'keepAlive') return [];
    if (calledAt > lease.endedAt) return [`renewed after its end: ${told(operation)}`];
    return earlyEnd(asked.lease, calledAt + lease.ttlMs, expiredAt);
  });
}

function earlyEnd(lease: string, heldUntil: number, expiredAt: ReadonlyMap<string, number>) {
  const ended = expiredAt.get(lease) ?? Infinity;
  if (ended >= heldUntil - clockSlackMs) return [];
  return [`lease ${lease} expired ${Math.round(heldUntil - ended)} ms too early`];
}
