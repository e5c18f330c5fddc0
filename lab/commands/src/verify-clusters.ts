// skein verify clusters: runs clustered databases and queues through faults, on Skein and on
// Docker's bridge, and prints a table. The implementation is in lab/application/src/clusters.

import { clusterNames, outcomeText, runClusters, type ClustersReport } from '@skein/application';
import type { Output } from '@skein/cli-output';
import { chosenNames } from './known-names';
import { packagePathOf, type ApplicationChoices } from './verify-application';
import { mark, runProof, type ProofOptions } from './verify-run';

export async function verifyClusters(
  options: Omit<ProofOptions, 'seconds'> & Pick<ApplicationChoices, 'only' | 'package'>,
): Promise<void> {
  const { only } = options;
  chosenNames('System', 'only', only, clusterNames);
  const debianPackage = packagePathOf(options);
  return runProof(
    'clusters',
    { ...options, seconds: 0 },
    (run) => runClusters({ ...run, only, debianPackage }),
    reportText,
  );
}

function reportText(out: Output, { passed, events }: ClustersReport): string {
  const rows = events.map(({ row, event, skein, bridge, problem }) => [
    `${mark(problem === undefined)} ${row}`,
    event,
    outcomeText(skein),
    outcomeText(bridge),
    problem?.split('\n')[0] ?? '',
  ]);
  const table = out.table(['system', 'event', 'skein', 'bridge', 'problem'], rows, 'no systems');
  const legend = 'The figures are the acknowledged/failed/lost writes, and their longest pause.';
  const verdict = passed
    ? 'each system recovered from each event, and lost no acknowledged write'
    : 'an event failed; repeat it with --only SYSTEM/VARIANT';
  return `${table}\n${legend}\n\n${mark(passed)} ${verdict}`;
}
