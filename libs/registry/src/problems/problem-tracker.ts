// Follows problems over time, so that the list does not flap: a problem is listed when it has
// lasted, and stays until it has been gone for a moment. Time decides only what is shown.

import { type Time } from '@skein/basics';
import type { Mute, Problem } from '@skein/contracts';
import { groupByCause, keyOf, kindOf, usualPatienceMs } from '@skein/problems';
import type { CauseGroup, RaisedProblem } from '@skein/problems';

/** The problems with one code and one subject. */
interface Tracked {
  /** As they were last found. */
  problems: readonly RaisedProblem[];
  isPresent: boolean;
  readonly since: number;
  readonly firstSeenMs: number;
  /** Since when it has followed from no other problem. */
  aloneSinceMs: number;
  /** Set from when it has lasted: what the list shows, and until when if it is not found again. */
  listed?: { readonly problems: readonly RaisedProblem[]; readonly untilMs: number } | undefined;
}

const lingerMs = 10_000;
/** A new registry knows the problems of hosts only after their heartbeats and probes. */
const resumeMs = 30_000;

const patienceOf = ({ code, patienceMs }: RaisedProblem): number =>
  patienceMs ?? kindOf(code)?.patienceMs ?? usualPatienceMs;

export class ProblemTracker {
  readonly #tracked = new Map<string, Tracked>();
  #muted: ReadonlySet<string> = new Set();

  constructor(private readonly time: Pick<Time, 'monotonicMs' | 'wallMs'>) {}

  /** Takes the problems that an earlier registry has listed. */
  resume(problems: readonly Problem[]): void {
    const untilMs = this.time.monotonicMs() + resumeMs;
    for (const problem of problems.filter((stored) => !this.#tracked.has(keyOf(stored)))) {
      this.#tracked.set(keyOf(problem), {
        problems: [problem],
        isPresent: false,
        since: problem.since ?? this.time.wallMs(),
        firstSeenMs: -Infinity,
        aloneSinceMs: -Infinity,
        listed: { problems: [problem], untilMs },
      });
    }
  }

  /** Takes all problems that exist now. */
  update(found: readonly RaisedProblem[], mutes: readonly Mute[]): void {
    const nowMs = this.time.monotonicMs();
    this.#muted = new Set(mutes.map(keyOf));
    const byKey = Map.groupBy(merged(found), keyOf);
    for (const [key, tracked] of this.#tracked) {
      tracked.isPresent = byKey.has(key);
      if (!tracked.isPresent && nowMs > (tracked.listed?.untilMs ?? -Infinity))
        this.#tracked.delete(key);
    }
    for (const [key, problems] of byKey) {
      const begun = { since: this.time.wallMs(), firstSeenMs: nowMs, aloneSinceMs: nowMs };
      this.#tracked.set(key, { ...begun, ...this.#tracked.get(key), problems, isPresent: true });
    }
    const causes = new Set(this.#grouped(this.#settled()).map(([cause]) => keyOf(cause)));
    for (const [key, tracked] of this.#tracked) {
      if (!tracked.isPresent) continue;
      const certain = tracked.problems.filter((problem) => patienceOf(problem) < Infinity);
      if (!causes.has(key) || certain.length === 0) tracked.aloneSinceMs = nowMs;
      const hasLasted = certain.some((one) => nowMs - tracked.aloneSinceMs >= patienceOf(one));
      if (certain.length > 0 && (hasLasted || tracked.listed !== undefined))
        tracked.listed = { problems: certain, untilMs: nowMs + lingerMs };
      else if (nowMs > (tracked.listed?.untilMs ?? 0)) tracked.listed = undefined;
    }
  }

  /** Returns the problems of the last round, also those that have only just begun. */
  present(): Problem[] {
    return this.#shown(this.#grouped(this.#settled()));
  }

  /** Returns the problems that have lasted, with their consequences. */
  lasting(): Problem[] {
    const isListed = (problem: Problem) => this.#tracked.get(keyOf(problem))?.listed !== undefined;
    const listed = [...this.#tracked.values()].flatMap((tracked) => tracked.listed?.problems ?? []);
    const others = this.#settled().filter((one) => !isListed(one) && patienceOf(one) < Infinity);
    return this.#shown(
      this.#grouped([...listed, ...others]).filter((group) => group.some(isListed)),
    );
  }

  /** Returns the problems that have lasted as causes, and are not muted. */
  announced(): Problem[] {
    return this.lasting()
      .filter((problem) => this.#tracked.get(keyOf(problem))?.listed && !problem.isMuted)
      .map(({ followsFrom: _, ...problem }) => problem);
  }

  #settled(): RaisedProblem[] {
    const nowMs = this.time.monotonicMs();
    return [...this.#tracked.values()].flatMap(({ problems, isPresent, firstSeenMs }) =>
      problems.filter(
        ({ code }) => isPresent && nowMs - firstSeenMs >= (kindOf(code)?.settleMs ?? 0),
      ),
    );
  }

  /** A muted cause keeps only its consequences for hosts and the cluster, and hides no other. */
  #grouped(problems: readonly RaisedProblem[]): CauseGroup<RaisedProblem>[] {
    const isKept = (problem: RaisedProblem, at: number): boolean =>
      at === 0 || problem.subjectKind === 'host' || problem.subjectKind === 'cluster';
    return groupByCause(problems, (problem) => problem).flatMap((group) => {
      if (!this.#muted.has(keyOf(group[0]))) return [group];
      const others = group.filter((problem, at) => !isKept(problem, at));
      return [group.filter(isKept) as CauseGroup<RaisedProblem>, ...this.#grouped(others)];
    });
  }

  /** Puts what is broken first. The mute of a cause holds for its group. */
  #shown(groups: CauseGroup<RaisedProblem>[]): Problem[] {
    const isBroken = (group: readonly Problem[]) => group.some((one) => one.severity === 'broken');
    const isMuted = (problem: Problem): boolean => this.#muted.has(keyOf(problem));
    const sorted = groups.toSorted((a, b) => Number(isBroken(b)) - Number(isBroken(a)));
    return sorted.flatMap((group) => {
      const [cause] = group;
      const followsFrom = { code: cause.code, subject: cause.subject };
      return group.map(({ patienceMs: _, ...problem }, at): Problem => {
        const canBeMuted = kindOf(problem.code)?.cannotBeMuted !== true;
        return {
          ...problem,
          since: this.#tracked.get(keyOf(problem))?.since,
          ...(at > 0 && { followsFrom }),
          ...(canBeMuted && (isMuted(cause) || isMuted(problem)) && { isMuted: true }),
        };
      });
    });
  }
}

/** Several hosts may report the same problem of a network or a service. */
function merged(problems: readonly RaisedProblem[]): RaisedProblem[] {
  const same = Map.groupBy(problems, (problem) => `${keyOf(problem)} ${problem.detail}`);
  return [...same.values()].flatMap((copies) => {
    const [first] = copies.toSorted((a, b) => Math.sign(patienceOf(a) - patienceOf(b)) || 0);
    if (first === undefined || copies.length === 1) return first ?? [];
    const hosts = [...new Set(copies.flatMap((copy) => copy.hosts ?? []))];
    return hosts.length === 0 ? first : { ...first, hosts };
  });
}
