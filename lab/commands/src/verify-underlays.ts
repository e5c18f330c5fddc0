// skein verify underlays: runs a cluster of booted hosts on imitations of VPNs and clouds, and
// prints a table of the checks. The implementation is in lab/application/src/underlays.

import { runUnderlays, underlayNames } from '@skein/application';
import { checkTable } from './check-table';
import { chosenNames } from './known-names';
import { packagePathOf, type ApplicationChoices } from './verify-application';
import { runProof, type ProofOptions } from './verify-run';

export async function verifyUnderlays(
  options: Omit<ProofOptions, 'seconds'> & Pick<ApplicationChoices, 'only' | 'package'>,
): Promise<void> {
  const only = chosenNames('Underlay', 'only', options.only, underlayNames);
  const debianPackage = packagePathOf(options);
  return runProof(
    'checks',
    { ...options, seconds: 0 },
    (run) => runUnderlays({ ...run, only, debianPackage }),
    (out, { underlays }) => checkTable(out, underlays, '--only UNDERLAY'),
  );
}
