// Looks regularly at what this host's containers get, and keeps the problems for the heartbeat and
// for `skein doctor` (P15). It only reads, and sends nothing to any container.

import { Rounds, type Time } from '@skein/basics';
import { maxReportedLength, maxReportedProblems, type ReportedProblem } from '@skein/contracts';
import type { Logger } from '@skein/messaging';
import type { HostPart } from '../host-part';

const lookEveryMs = 5_000;
const maxOfSubject = 3;

export class ProblemWatch {
  problems: readonly ReportedProblem[] = [];
  readonly #looks: Rounds;

  constructor(
    private readonly parts: readonly HostPart[],
    private readonly options: { readonly time: Time; readonly logger: Logger },
  ) {
    this.#looks = new Rounds(() => this.#look(), options);
  }

  start(): void {
    this.#looks.every(lookEveryMs);
  }

  stop(): void {
    void this.#looks.stop();
  }

  async #look(): Promise<void> {
    const found = await Promise.all(this.parts.map((part) => this.#ask(part)));
    this.problems = interleaved(found.flat())
      .slice(0, maxReportedProblems)
      .map((problem) => ({ ...problem, detail: problem.detail.slice(0, maxReportedLength) }));
  }

  async #ask(part: HostPart): Promise<readonly ReportedProblem[]> {
    try {
      return (await part.problems?.()) ?? [];
    } catch (thrown) {
      this.options.logger.failed('look for problems', { fault: String(thrown) });
      return [];
    }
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
