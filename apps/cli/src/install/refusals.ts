// What `skein install` refuses before it changes anything. Pure.

import { compareVersions } from '@skein/basics';
import { oldestSupported } from '@skein/contracts';
import { checkFailed } from '../machine/machine-checks';
import type { Machine } from './survey';

/** For the package and for what it unpacks to. */
const neededMib = 500;

/** A host of an existing cluster, which the user may not have named. */
export interface KnownHost {
  readonly id: string;
  readonly version?: string | undefined;
}

export function demandDifferentNames(machines: readonly Machine[]): void {
  for (const [name, same] of Map.groupBy(machines, (machine) => machine.name)) {
    if (same.length === 1) continue;
    throw checkFailed(
      `${same.map(({ destination }) => destination).join(' and ')} have the same name, ${name}`,
      'Name each machine once. To rename one, run there: hostnamectl set-hostname NAME',
    );
  }
}

export function demandInstallable(machine: Machine, version: string): void {
  const { destination, architecture, freeMib, version: old } = machine;
  const refusal = (problem: string, hint: string) => checkFailed(`${destination} ${problem}`, hint);
  if (!['amd64', 'arm64'].includes(architecture))
    throw refusal(`has the processor ${architecture}`, 'Skein runs on amd64 and arm64.');
  if (freeMib < neededMib)
    throw refusal(`has only ${freeMib} MiB free`, `Free ${neededMib} MiB in /var/tmp and /usr.`);
  if (old !== undefined && compareVersions(old, version) > 0)
    throw refusal(`has Skein ${old}, which is newer than ${version}`, 'Use that release here too.');
  const { release } = oldestSupported;
  // A clone without the tag builds a release as `0.7.0-dev.…`.
  if (old !== undefined && machine.host && compareVersions(old, `${release}-0`) < 0)
    throw refusal(`has Skein ${old}`, `Upgrade the cluster to ${release} first.`);
}

/** No worker may be newer than a manager, and no new machine may take the name of a host. */
export function demandFittingCluster(
  machines: readonly Machine[],
  lead: Machine,
  hosts: readonly KnownHost[],
  version: string,
): void {
  const namesake = machines.find(({ name, host }) => !host && hosts.some(({ id }) => id === name));
  if (namesake !== undefined) {
    throw checkFailed(
      `${namesake.destination} has the name of another host of the cluster, ${namesake.name}`,
      `Rename it. If it replaces that host, first run: skein host remove ${namesake.name}`,
    );
  }
  const left = (lead.host?.managers ?? [])
    .filter(({ id }) => !machines.some(({ name }) => name === id))
    .filter(({ id }) => hosts.find((host) => host.id === id)?.version !== version);
  if (left.length === 0) return;
  throw checkFailed(
    `These managers do not run Skein ${version}: ${left.map(({ id }) => id).join(', ')}`,
    'Name them too, since managers are upgraded first.',
  );
}
