// skein verify changes: runs seeded changes of Compose projects on Skein and on the bridges of Docker and Podman, and prints a table. The
// implementation is in lab/application/src/changes.

import { changesPartNames, runChanges, type ChangesReport } from '@skein/application';
import type { Output } from '@skein/cli-output';
import { chosenNames } from './known-names';
import { packagePathOf, type ApplicationChoices } from './verify-application';
import { mark, runProof, type ProofOptions } from './verify-run';

export interface ChangesChoices extends Pick<ApplicationChoices, 'only' | 'package'> {
  readonly seeds?: number;
  readonly steps?: number;
}

export async function verifyChanges(
  options: Omit<ProofOptions, 'seconds'> & ChangesChoices,
): Promise<void> {
  const { only, seed, steps = 30, seeds: length = seed === undefined ? 20 : 1 } = options;
  chosenNames('Part', 'only', only, changesPartNames);
  const seeds = Array.from({ length }, (_, at) => (seed ?? 1) + at);
  const debianPackage = packagePathOf(options);
  return runProof(
    'changes',
    { ...options, seconds: 0 },
    (run) => runChanges({ ...run, only, debianPackage, seeds, steps }),
    reportText,
  );
}

function reportText(out: Output, { passed, parts }: ChangesReport): string {
  const rows = parts.map(({ name, seconds, seen, problems: [first] }) => [
    `${mark(first === undefined)} ${name}`,
    `${seconds} s`,
    first === undefined ? seen : first.split('\n')[0],
  ]);
  const verdict = passed
    ? 'no difference from a bridge'
    : 'a part failed; repeat it with --only PART --seed SEED';
  return `${out.table(['part', 'took', 'detail'], rows, 'no parts')}\n\n${mark(passed)} ${verdict}`;
}
