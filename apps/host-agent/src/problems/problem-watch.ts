// Keeps the problems of all parts for the heartbeat and for `skein doctor` (P15). Faults are not
// among them, since the host's status has those.

import { isFault, type Part } from '@skein/agent';
import { maxReportedLength, maxReportedProblems, type ReportedProblem } from '@skein/contracts';

const maxOfSubject = 3;

export class ProblemWatch {
  problems: readonly ReportedProblem[] = [];

  constructor(private readonly parts: readonly Part[]) {}

  collect(): void {
    const all = this.parts.flatMap((part) => part.problems?.() ?? []);
    this.problems = interleaved(all.flatMap((problem) => (isFault(problem) ? [] : problem)))
      .slice(0, maxReportedProblems)
      .map((problem) => ({ ...problem, detail: problem.detail.slice(0, maxReportedLength) }));
  }
}

/** Sorts the problems so that no noisy container, and no one code, takes the room of the others. */
export function interleaved(problems: readonly ReportedProblem[]): ReportedProblem[] {
  const byCertainty = (a: ReportedProblem, b: ReportedProblem): number =>
    Number(a.isTentative ?? false) - Number(b.isTentative ?? false);
  const alternating = (groups: readonly ReportedProblem[][]): ReportedProblem[] =>
    groups
      .flatMap((group) => [...group.entries()])
      .sort(([one], [other]) => one - other)
      .map(([, problem]) => problem);
  const ofCodes = [...Map.groupBy(problems.toSorted(byCertainty), ({ code }) => code).values()];
  const fair = ofCodes.map((ofCode) => {
    const bySubject = Map.groupBy(ofCode, ({ network, name }) => `${network}/${name}`);
    return alternating([...bySubject.values()].map((group) => group.slice(0, maxOfSubject)));
  });
  return alternating(fair).sort(byCertainty);
}
