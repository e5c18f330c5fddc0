// skein verify fresh: runs the README's first commands on minimal systems, and prints their times
// and memory. The implementation is in lab/application/src/fresh-machines.ts.

import { freshNames, runFresh, type FreshReport } from '@skein/application';
import type { Output } from '@skein/cli-output';
import { chosenNames } from './known-names';
import type { ApplicationChoices } from './verify-application';
import { mark, runProof, type ProofOptions } from './verify-run';

export async function verifyFresh(
  options: Omit<ProofOptions, 'seconds'> & Pick<ApplicationChoices, 'only'>,
): Promise<void> {
  const only = chosenNames('Machine', 'only', options.only, freshNames);
  return runProof(
    'checks',
    { ...options, seconds: 0 },
    (run) => runFresh({ ...run, only }),
    reportText,
  );
}

function reportText(out: Output, { passed, checks }: FreshReport): string {
  const rows = checks.map((check) => [
    check.machine,
    check.name,
    `${Math.round(check.seconds)} s`,
    `${check.peakMib} MiB`,
    `${mark(check.passed)} ${check.text.split('\n')[0]}`,
  ]);
  const titles = ['machine', 'command', 'with set-up', 'peak memory', 'result'];
  const verdict = passed ? 'all checks passed' : 'a check failed; repeat it with --only MACHINE';
  return `${out.table(titles, rows, 'no checks')}\n\n${mark(passed)} ${verdict}`;
}
