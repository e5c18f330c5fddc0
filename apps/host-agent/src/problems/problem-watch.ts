// Looks regularly at what this host's containers get, and keeps the problems for the heartbeat and
// for `skein doctor` (P15). It only reads, and sends nothing to any container.

import { Rounds, type Time } from '@skein/basics';
import { maxReportedLength, maxReportedProblems, type ReportedProblem } from '@skein/contracts';
import type { Logger } from '@skein/messaging';
import type { HostPart } from '../host-part';

const lookEveryMs = 5_000;
/** So that one kind of problem leaves room for the others. */
const maxOfCode = 6;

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
    const counts = new Map<string, number>();
    this.problems = found
      .flat()
      .toSorted((a, b) => Number(a.isTentative ?? false) - Number(b.isTentative ?? false))
      .filter(({ code }) => counts.set(code, (counts.get(code) ?? 0) + 1).get(code)! <= maxOfCode)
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
