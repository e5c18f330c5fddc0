// skein verify advice: provokes faults on booted hosts, and runs the commands that the messages
// advise. The implementation is in lab/application/src/advice.

import { runAdvice, storyNames } from '@skein/application';
import { checkTable } from './check-table';
import { chosenNames } from './known-names';
import { packagePathOf, type ApplicationChoices } from './verify-application';
import { runProof, type ProofOptions } from './verify-run';

export async function verifyAdvice(
  options: Omit<ProofOptions, 'seconds'> & Pick<ApplicationChoices, 'only' | 'package'>,
): Promise<void> {
  const only = chosenNames('Story', 'only', options.only, storyNames);
  const debianPackage = packagePathOf(options);
  return runProof(
    'checks',
    { ...options, seconds: 0 },
    (run) => runAdvice({ ...run, only, debianPackage }),
    (out, report) =>
      checkTable(out, [{ name: 'result', title: 'follow the advice', ...report }], '--only STORY'),
  );
}
