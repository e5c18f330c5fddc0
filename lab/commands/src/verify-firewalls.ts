// skein verify firewalls: compares who reaches what with bridges and with Skein, on booted hosts
// with several firewalls. The implementation is in lab/application/src/firewalls.

import { firewallNames, runFirewalls } from '@skein/application';
import { checkTable } from './check-table';
import { chosenNames } from './known-names';
import { packagePathOf, type ApplicationChoices } from './verify-application';
import { runProof, type ProofOptions } from './verify-run';

export async function verifyFirewalls(
  options: Omit<ProofOptions, 'seconds'> & Pick<ApplicationChoices, 'only' | 'package'>,
): Promise<void> {
  const only = chosenNames('Firewall', 'only', options.only, firewallNames);
  const debianPackage = packagePathOf(options);
  return runProof(
    'checks',
    { ...options, seconds: 0 },
    (run) => runFirewalls({ ...run, only, debianPackage }),
    (out, { hosts }) => checkTable(out, hosts, '--only FIREWALL'),
  );
}
