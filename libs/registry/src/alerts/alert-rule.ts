// Decides which problems a person hears of, and when. Pure. Time decides only what is sent.

import type { Problem } from '@skein/contracts';
import { keyOf } from '@skein/problems';
import type { AlertRecord, ProblemChange, Told } from './alert-record';

/** A host that has crashed and boots again, or a container that is replaced, is back by then. */
export const alertPatienceMs = 60_000;
/** A problem that returns within this time comes and goes. It has ended once it stays away so long. */
export const quietMs = 1_800_000;
export const maxQueuedMessages = 20;
/** With these limits, a record stays far below the limit of a value in the store. */
const maxChanges = 20;
const maxDetailLength = 400;
const maxSteps = 3;

export interface Circumstances {
  /** The problems that have lasted, with their consequences and those that are muted. */
  readonly problems: readonly Problem[];
  /** A host that is down reports nothing, so nobody knows whether its problems have ended. */
  readonly isDown: (host: string) => boolean;
  readonly nowMs: number;
}

/** A clock that was set back must not delay a message. */
const hasLasted = ({ since = 0, isMuted }: Problem, nowMs: number): boolean =>
  !isMuted && Math.abs(nowMs - since) >= alertPatienceMs;

export const isAnythingBroken = ({ problems, nowMs }: Circumstances): boolean =>
  problems.some((problem) => problem.severity === 'broken' && hasLasted(problem, nowMs));

/** Returns the record with one more message, if there is news for its receiver. */
export function withNews(record: AlertRecord, now: Circumstances): AlertRecord {
  const listed = Map.groupBy(now.problems, keyOf);
  const told: Record<string, Told> = {};
  const changes: ProblemChange[] = [];
  for (const key of new Set([...Object.keys(record.told), ...listed.keys()])) {
    const before = record.told[key];
    const [problem] = listed.get(key) ?? [];
    const after = problem ? whilePresent(problem, before, now) : whileAbsent(before!, now);
    if (after === undefined) continue;
    told[key] = after;
    if (after.change !== before?.change) changes.push(after.change);
  }
  if (changes.length === 0) return { ...record, told };
  const further = Math.max(0, changes.length - maxChanges);
  const message = { at: now.nowMs, changes: urgentFirst(changes).slice(0, maxChanges), further };
  const queue = [...record.queue, message].slice(-maxQueuedMessages);
  return {
    ...record,
    told,
    queue,
    dropped: record.dropped + record.queue.length + 1 - queue.length,
  };
}

function whilePresent(problem: Problem, before: Told | undefined, { nowMs }: Circumstances) {
  if (problem.isMuted) return undefined;
  if (before !== undefined && before.change.state !== 'ended') return { change: before.change };
  if (problem.followsFrom !== undefined || !hasLasted(problem, nowMs)) return before;
  return { change: changeOf(problem, before === undefined ? 'started' : 'returned') };
}

function whileAbsent({ change, goneAt }: Told, { isDown, nowMs }: Circumstances): Told | undefined {
  if (change.state !== 'ended' && change.hosts?.some(isDown)) return { change };
  const since = goneAt ?? nowMs;
  const isQuiet = Math.abs(nowMs - since) >= quietMs;
  if (change.state === 'ended') return isQuiet ? undefined : { change, goneAt: since };
  if (change.state === 'returned' && !isQuiet) return { change, goneAt: since };
  return { change: { ...change, state: 'ended', remedy: undefined }, goneAt: nowMs };
}

function changeOf(problem: Problem, state: ProblemChange['state']): ProblemChange {
  const { code, severity, subject, title, hosts } = problem;
  const detail = problem.detail.slice(0, maxDetailLength);
  const remedy = problem.remedy?.slice(0, maxSteps);
  return { state, code, severity, subject, title, detail, hosts, remedy };
}

function urgentFirst(changes: readonly ProblemChange[]): ProblemChange[] {
  const rank = ({ state, severity }: ProblemChange): number =>
    state === 'ended' ? 2 : Number(severity !== 'broken');
  return changes.toSorted((one, other) => rank(one) - rank(other));
}
