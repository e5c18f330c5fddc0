// skein verify policy: random rules on a whole cluster, compared with a model. The implementation is in lab/chaos/src/policy.

import { runPolicy } from '@skein/chaos';
import { countRows, runProof, type ProofOptions, type ProofRun } from './verify-run';
import { verdictOf } from './verify-system';

export function verifyPolicy(options: ProofOptions): Promise<void> {
  const run = (given: ProofRun) => runPolicy({ ...given, fault: given.detail });
  return runProof('changes', options, run, (out, report) => {
    const calls = Object.entries(report.calls).map(([way, { answered, refused }]) =>
      [way, answered, refused].map(String),
    );
    return [
      out.table(['change', 'times'], countRows(report.changes), 'no changes'),
      out.table(['calls', 'answered', 'refused'], calls, 'no calls'),
      ...verdictOf(report),
    ].join('\n\n');
  });
}
