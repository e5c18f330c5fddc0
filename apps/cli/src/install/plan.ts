// Decides what `skein install` does to each machine. Pure.

import { time } from '@skein/cli-output';
import { checkFailed } from '../machine/machine-checks';
import type { Path } from './probes';
import { Reach, type Lead, type ManagerPlace } from './reach';
import { demandFittingCluster, demandInstallable, type KnownHost } from './refusals';
import type { FoundBackup } from './backups';
import { isManager, type StartingPoint } from './starting-point';
import type { Machine } from './survey';

const managerCount = 3;

export interface Situation {
  readonly machines: readonly Machine[];
  readonly start: StartingPoint;
  readonly paths: readonly Path[];
  /** The version to install. */
  readonly version: string;
  /** Empty unless the cluster runs. */
  readonly hosts: readonly KnownHost[];
  /** The number of managers that the user has asked for. */
  readonly managers?: number | undefined;
  /** For a lost cluster. */
  readonly backup?: FoundBackup | undefined;
}

export interface Restore {
  readonly place: ManagerPlace;
  readonly backup: FoundBackup;
  /** The ids of the managers that the lead does not replace. */
  readonly lost: readonly string[];
  readonly workers: readonly Machine[];
}

/** The steps are in the order in which they are carried out. */
export interface Plan {
  /** The manager that runs the commands for the cluster. */
  readonly lead: Machine;
  /** The other machines that are managers already. */
  readonly otherManagers: readonly Machine[];
  readonly installs: readonly Machine[];
  readonly restore: Restore | undefined;
  /** The managers come first. */
  readonly upgrades: readonly Machine[];
  readonly init: ManagerPlace | undefined;
  /** The addresses of the lead that some machine needs, and that it does not offer yet. */
  readonly newAddresses: readonly string[];
  /** These may reach the lead only at port 443. */
  readonly behindFirewall: readonly Machine[];
  readonly joins: readonly Machine[];
  readonly behindNat: readonly Machine[];
  readonly promotions: readonly Machine[];
  /** The address that a machine has or gets in the cluster. */
  addressOf(machine: Machine): string | undefined;
}

const isHost = ({ host }: Machine): boolean => host !== undefined;
const namesOf = (machines: readonly Machine[]): string =>
  machines.map(({ name }) => name).join(', ');

export function planFor(situation: Situation): Plan {
  const { machines, start, hosts, version } = situation;
  const outdated = machines.filter((machine) => machine.version !== version);
  for (const machine of outdated) demandInstallable(machine, version);
  const upgrades = managersFirst(outdated.filter(isHost));

  const lead = leadOf(situation);
  const others = machines.filter((machine) => machine !== lead.machine);
  // A worker that is not up may have been interrupted in its join.
  const mayJoinAgain = start.kind === 'running' && upgrades.length === 0;
  const joins = others.filter(
    (other) => !isHost(other) || (mayJoinAgain && !other.isUp && !isManager(other)),
  );
  const promotions = promotionsFor(situation, lead, joins);
  if (upgrades.length + joins.length > 0)
    demandFittingCluster(machines, lead.machine, hosts, version);

  return {
    lead: lead.machine,
    otherManagers: others.filter(isManager),
    installs: outdated.filter((machine) => !isHost(machine)),
    restore: restoreFor(situation, lead),
    upgrades,
    init: start.kind === 'new' || start.kind === 'begun' ? lead.place : undefined,
    newAddresses: lead.addressesLackingFor(start.kind === 'lost' ? others : joins),
    behindFirewall: joins.filter((machine) => lead.mayNeedHttps(machine)),
    joins,
    behindNat: joins.filter((machine) => lead.isBehindNat(machine)),
    promotions,
    addressOf: (machine) => lead.addressOf(machine),
  };
}

const managersFirst = (machines: readonly Machine[]): Machine[] =>
  machines.toSorted((one, other) => Number(isManager(other)) - Number(isManager(one)));

function leadOf({ machines, paths, start }: Situation): Lead {
  const reach = new Reach(machines, paths);
  if (start.kind === 'new') return reach.firstManager(machines);
  if (start.kind === 'lost') return reach.firstManager(start.candidates);
  return reach.existingManager(start.manager);
}

function restoreFor({ machines, start, backup }: Situation, lead: Lead): Restore | undefined {
  if (start.kind !== 'lost') return undefined;
  if (backup === undefined) {
    throw checkFailed(
      `The cluster has lost its managers (${start.managers.join(', ')}), and none of these machines has a backup`,
      "Give one with --backup FILE. For a new cluster, first run 'skein leave --force' on each worker.",
    );
  }
  const lost = start.managers.filter((id) => id !== lead.machine.name);
  return { place: lead.place, backup, lost, workers: machines.filter(isHost) };
}

/** A cluster that grows gets three managers, if three machines can be one. */
function promotionsFor(situation: Situation, lead: Lead, joins: readonly Machine[]): Machine[] {
  const { machines, managers: asked } = situation;
  const { host, name, isUnfinished } = lead.machine;
  // During a promotion, the files of the hosts disagree.
  const managers = new Set([
    ...(host?.managers.map(({ id }) => id) ?? [name]),
    ...machines.filter(isManager).map((manager) => manager.name),
  ]);
  const interrupted = machines.filter(
    (other) => isUnfinished && isHost(other) && managers.has(other.name) && !isManager(other),
  );

  const isGrowing = isUnfinished || !joins.every(isHost);
  const lacking = Math.max(0, (asked ?? (isGrowing ? managerCount : 0)) - managers.size);
  const fitting = machines.filter((other) => !managers.has(other.name) && lead.mayPromote(other));
  if (fitting.length >= lacking) return [...interrupted, ...fitting.slice(0, lacking)];
  if (asked === undefined) return interrupted;
  const message = `Too few hosts can be managers: ${namesOf([lead.machine, ...fitting])}`;
  throw checkFailed(message, 'Each manager needs an address at which all other hosts reach it.');
}

const placeText = ({ dnsName, publicAddress, address }: ManagerPlace): string =>
  dnsName ?? publicAddress ?? address;

function restoreLines(lead: Machine, { place, backup, lost, workers }: Restore) {
  return [
    `Restore the cluster on ${lead.name}, at ${placeText(place)}, from the backup of ${time(backup.takenAt)} on ${backup.machine?.name ?? 'this machine'}. Later changes are lost`,
    lost[0] && `Remove the lost managers: ${lost.join(', ')}`,
    `Bring back ${namesOf(workers)}`,
  ];
}

/** Returns a line for each step. */
export function planLines(plan: Plan, version: string): string[] {
  const { lead, installs, restore, upgrades, init, joins, promotions, behindNat } = plan;
  const { newAddresses, behindFirewall } = plan;
  const withApt = [...installs, ...upgrades].filter(({ packageKind }) => packageKind === 'deb');
  const inContainer = installs.filter(({ packageKind }) => packageKind === 'image');
  const interrupted = withApt.filter(({ isDpkgInterrupted }) => isDpkgInterrupted);
  const held = withApt.filter(({ isHeld }) => isHeld);
  const setUp = new Set([...((init ?? restore) ? [lead] : []), ...joins, ...promotions]);
  const walled = [...setUp].filter(({ hasFirewall }) => hasFirewall);
  return [
    interrupted[0] && `Let dpkg finish its interrupted work on ${namesOf(interrupted)}`,
    held[0] && `Replace the held package on ${namesOf(held)}, and hold it again`,
    installs[0] && `Install Skein ${version} on ${namesOf(installs)}`,
    inContainer[0] &&
      `Run Skein in a privileged container on ${namesOf(inContainer)}, with the Docker plugin skein-boot`,
    ...(restore ? restoreLines(lead, restore) : []),
    upgrades[0] && `Back the cluster up on ${lead.name}`,
    upgrades[0] && `Upgrade to ${version}, one host after the other: ${namesOf(upgrades)}`,
    init && `Create a cluster with the manager ${lead.name}, at ${placeText(init)}`,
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
