// Decides what `skein install` does to each machine, and refuses what would do harm. Pure.

import { compareVersions } from '@skein/basics';
import { oldestSupported } from '@skein/contracts';
import { checkFailed } from '../machine/machine-checks';
import type { Path } from './probes';
import { Reach, type ManagerPlace } from './reach';
import type { Machine } from './survey';

/** For the package and for what it unpacks to. */
const neededMib = 500;
const managerCount = 3;

export interface Situation {
  readonly machines: readonly Machine[];
  readonly paths: readonly Path[];
  /** The version to install. */
  readonly version: string;
  /** All hosts of an existing cluster, also those that were not named. */
  readonly hosts: readonly { readonly id: string; readonly version?: string | undefined }[];
  /** The number of managers that the user has asked for. */
  readonly managers?: number | undefined;
}

export interface Plan {
  /** The manager that runs the commands for the cluster. */
  readonly lead: Machine;
  /** The other machines that are managers already. */
  readonly otherManagers: readonly Machine[];
  readonly installs: readonly Machine[];
  /** The managers come first. */
  readonly upgrades: readonly Machine[];
  readonly init?: ManagerPlace;
  /** The addresses of the lead that some machine needs, and that it does not offer yet. */
  readonly newAddresses: readonly string[];
  /** These may reach the lead only at port 443. */
  readonly behindFirewall: readonly Machine[];
  readonly joins: readonly Machine[];
  readonly promotions: readonly Machine[];
  readonly behindNat: readonly Machine[];
  /** The address that a machine has or gets in the cluster. */
  addressOf(machine: Machine): string | undefined;
}

const isManager = ({ host }: Machine): boolean => host?.role === 'manager';
const namesOf = (machines: readonly Machine[]): string =>
  machines.map(({ name }) => name).join(', ');

/** Returns a manager of the one cluster to which some of the machines belong. */
export function existingManager(machines: readonly Machine[]): Machine | undefined {
  const members = machines.filter(({ host }) => host !== undefined);
  const manager = members.find(isManager);
  const first = manager ?? members[0];
  const foreign = members.find(({ host }) => host!.clusterId !== first!.host!.clusterId);
  if (foreign !== undefined) {
    throw checkFailed(
      `${foreign.destination} is a host of another cluster than ${first!.destination}`,
      "Nothing was changed. Leave it out, or first run 'skein leave' there.",
    );
  }
  if (first === undefined || manager !== undefined) return manager;
  throw checkFailed(
    `${first.destination} is a worker of a cluster, and none of its managers is named`,
    `Name one too: ${first.host!.managers.map(({ id }) => id).join(', ')}. For a new cluster, first run 'skein leave' there.`,
  );
}

/** Whether the first manager has yet to finish its `skein init`. */
export const needsInit = (manager: Machine | undefined, machines: readonly Machine[]): boolean =>
  manager === undefined ||
  (manager.isUnfinished && !machines.some((other) => other !== manager && other.host));

export function demandDifferentNames(machines: readonly Machine[]): void {
  for (const [name, same] of Map.groupBy(machines, (machine) => machine.name)) {
    if (same.length === 1) continue;
    throw checkFailed(
      `${same.map(({ destination }) => destination).join(' and ')} have the same name, ${name}`,
      'Name each machine once. To rename one, run there: hostnamectl set-hostname NAME',
    );
  }
}

export function planFor(situation: Situation): Plan {
  const { machines, paths, version } = situation;
  const manager = existingManager(machines);
  const outdated = machines.filter((machine) => machine.version !== version);
  for (const machine of outdated) demandInstallable(machine, version);
  const upgrades = outdated
    .filter(({ host }) => host !== undefined)
    .toSorted((one, other) => Number(isManager(other)) - Number(isManager(one)));
  // A worker that is not up may have been interrupted in its join.
  const joinsAgain = (machine: Machine) => !machine.isUp && !isManager(machine) && !upgrades[0];

  const reach = new Reach(machines, paths);
  const { lead, place } = manager ? placeOf(manager) : reach.firstManager();
  const offered = [place.publicAddress ?? place.address, ...(lead.host?.otherAddresses ?? [])];
  const wayOf = (machine: Machine): Path | undefined => reach.wayTo(machine, lead, offered);
  const addressOf = (machine: Machine): string | undefined =>
    machine === lead ? place.address : (machine.host?.address ?? wayOf(machine)?.source);

  const joins = machines.filter((other) => other !== lead && (!other.host || joinsAgain(other)));
  const isGrowing = lead.isUnfinished || joins.some(({ host }) => host === undefined);
  const wanted = situation.managers ?? (isGrowing ? managerCount : 0);
  // During a promotion, the files of the hosts disagree.
  const managers = new Set([
    ...(lead.host?.managers.map(({ id }) => id) ?? [lead.name]),
    ...machines.filter(isManager).map(({ name }) => name),
  ]);
  const halfPromoted = machines.filter(
    (other) => other.host && managers.has(other.name) && !isManager(other),
  );
  const lacking = Math.max(0, wanted - managers.size);
  const fitting = machines.filter(
    (other) => !managers.has(other.name) && reach.mayBeManager(other, addressOf(other)),
  );
  if (situation.managers !== undefined && fitting.length < lacking) {
    const message = `Too few hosts can be managers: ${namesOf([lead, ...fitting])}`;
    throw checkFailed(message, 'Each manager needs an address at which all other hosts reach it.');
  }
  if (upgrades.length + joins.length > 0) demandFittingCluster(situation, lead);
  return {
    lead,
    otherManagers: machines.filter((other) => other !== lead && isManager(other)),
    installs: outdated.filter(({ host }) => host === undefined),
    upgrades,
    ...(needsInit(manager, machines) && { init: place }),
    newAddresses: [...new Set(joins.flatMap((other) => wayOf(other)?.address ?? []))].filter(
      (address) => !offered.includes(address) && address !== place.address,
    ),
    behindFirewall: joins.filter((other) => {
      const way = wayOf(other);
      return way !== undefined && reach.mayNeedHttps(other, way);
    }),
    joins,
    promotions: [
      ...(lead.isUnfinished ? halfPromoted : []),
      ...(fitting.length < lacking ? [] : fitting.slice(0, lacking)),
    ],
    behindNat: joins.filter(
      (other) =>
        !reach.mayBeManager(other, addressOf(other)) &&
        !reach.isCertain(lead, other, addressOf(other)),
    ),
    addressOf,
  };
}

function placeOf(lead: Machine): { lead: Machine; place: ManagerPlace } {
  const { address, publicAddress, dnsName } = lead.host!;
  return { lead, place: { address, publicAddress, dnsName } };
}

function demandInstallable(machine: Machine, version: string): void {
  const { destination, architecture, nodeVersion = '0', freeMib, version: old } = machine;
  const refusal = (problem: string, hint: string) => checkFailed(`${destination} ${problem}`, hint);
  if (!['amd64', 'arm64'].includes(architecture))
    throw refusal(`has the processor ${architecture}`, 'Skein runs on amd64 and arm64.');
  if (architecture === 'arm64' && compareVersions(nodeVersion, '26.0.0') < 0)
    throw refusal('lacks Node.js 26', 'Install it there. The package for arm64 has no Node.');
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
function demandFittingCluster({ machines, hosts, version }: Situation, lead: Machine): void {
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

/** Returns a line for each step. */
export function planLines(plan: Plan, version: string): string[] {
  const { lead, installs, upgrades, init, joins, promotions, behindNat } = plan;
  const { newAddresses, behindFirewall } = plan;
  const setUp = new Set([...(init ? [lead] : []), ...joins, ...promotions]);
  const walled = [...setUp].filter(({ hasFirewall }) => hasFirewall);
  return [
    installs[0] && `Install Skein ${version} on ${namesOf(installs)}`,
    upgrades[0] && `Back the cluster up on ${lead.name}`,
    upgrades[0] && `Upgrade to ${version}, one host after the other: ${namesOf(upgrades)}`,
    init &&
      `Create a cluster with the manager ${lead.name}, at ${init.dnsName ?? init.publicAddress ?? init.address}`,
    newAddresses[0] && `Let hosts reach ${lead.name} at ${newAddresses.join(', ')} too`,
    behindFirewall[0] &&
      `If ${namesOf(behindFirewall)} can use only port 443, let the managers answer there while no program has it`,
    walled[0] && `Open Skein's ports in the firewall of ${namesOf(walled)}`,
    ...joins.map(
      (host) => `Add ${host.name}${behindNat.includes(host) ? ', which is behind NAT' : ''}`,
    ),
    promotions[0] && `Make managers of ${namesOf(promotions)}`,
    'Test the cluster, and keep a context for it on this machine',
  ].filter((line) => line !== undefined);
}
