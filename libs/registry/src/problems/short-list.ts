// Keeps a list of problems short, whatever the size of the cluster. Pure.

import { listed } from '@skein/basics';
import type { Problem } from '@skein/contracts';

const maxOfCode = 10;
/** Of the hosts of one problem, and of the steps of its remedy. */
const maxItems = 20;
const maxDetailLength = 2_000;

/** Keeps the first problems of each code. One more problem counts the others. */
export function shortened(problems: readonly Problem[]): Problem[] {
  // A cause must not make room for consequences, nor for notes or what is muted.
  const kindOf = ({ code, isMuted, isNote, followsFrom }: Problem) =>
    `${code} ${isMuted} ${isNote} ${!followsFrom}`;
  const byKind = Map.groupBy(problems, kindOf);
  const seen = new Map<string, number>();
  return problems.flatMap((problem) => {
    const kind = kindOf(problem);
    const at = seen.get(kind) ?? 0;
    seen.set(kind, at + 1);
    if (at > maxOfCode) return [];
    const rest = at === maxOfCode ? (byKind.get(kind)?.slice(at + 1) ?? []) : [];
    return bounded(rest.length === 0 ? problem : summaryOf(problem, rest));
  });
}

function summaryOf(first: Problem, rest: readonly Problem[]): Problem {
  const { code, severity, since, followsFrom, isMuted, isNote } = first;
  const all = [first, ...rest];
  const subjects = [...new Set(all.map(({ subject }) => subject))];
  const hosts = [...new Set(all.flatMap((problem) => problem.hosts ?? []))];
  return {
    code,
    severity,
    subjectKind: 'cluster',
    subject: 'cluster',
    title: code,
    detail: `${all.length} more, of ${listed(subjects)}`,
    ...(hosts.length > 0 && { hosts }),
    since,
    followsFrom,
    isMuted,
    isNote,
  };
}

function bounded(problem: Problem): Problem {
  const { detail, hosts, remedy } = problem;
  return {
    ...problem,
    detail: detail.slice(0, maxDetailLength),
    ...(hosts && { hosts: hosts.slice(0, maxItems) }),
    ...(remedy && { remedy: remedy.slice(0, maxItems) }),
  };
}
