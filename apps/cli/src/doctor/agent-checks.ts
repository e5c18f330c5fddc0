// The part of `skein doctor` that asks the agent of this machine. It needs no gateway, which most hosts do not have.

import { existsSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { time } from '@skein/cli-output';
import type { LocalStatus, Reachability } from '@skein/contracts';
import { pathRemedy } from '@skein/errors';
import {
  closedPortProblems,
  faultProblems,
  kindOf,
  ofHost,
  raise,
  reportedProblem,
} from '@skein/problems';
import { agentUnit, askAgent } from '../client/local-agent';
import { readDescription, settingsPath, stateDir, type HostDescription } from '@skein/install';
import { addressFault } from '../machine/choices';
import { failed, findingOf, passed, type Finding } from './finding';
import { limitMs } from './time-limits';
import { ageOfUnitMs, isStopped, lastErrorText, maskedAmong, stateOfUnit } from './unit-checks';

/** Where this machine has the files. */
export interface AgentPlaces {
  /** Exists if an agent is configured. */
  readonly settings: string;
  /** Exists if a gateway is configured. */
  readonly gateway: string;
  readonly stateDir: string;
}

export const usualPlaces: AgentPlaces = {
  settings: settingsPath,
  gateway: '/etc/skein/gateway.creds',
  stateDir,
};

/** Whether this machine has an agent and no gateway. */
export function isWorker(places: AgentPlaces): boolean {
  return existsSync(places.settings) && !existsSync(places.gateway);
}

/** Checks that a host that was set up with `init` or `join` still has its address. */
export async function checkAddress(): Promise<Finding[]> {
  const host = process.getuid?.() === 0 ? readDescription() : undefined;
  const fault = host && addressFault(host);
  return fault === undefined ? [] : [failed('address', 'address_gone', fault)];
}

const check = 'agent';
/** systemd calls the agent started some seconds before it answers and has reached its cluster. */
const startMs = 7_000;
const askAgainMs = 200;

/** Waits for an agent that has just been started. Null if no agent answers. */
export async function statusAfterStart(
  folder: string,
  ageMs = (): Promise<number> => ageOfUnitMs(agentUnit),
): Promise<LocalStatus | null> {
  const isUp = (told: LocalStatus | null): boolean => told !== null && told.trouble === undefined;
  let status = await askAgent(folder, limitMs());
  if (isUp(status)) return status;
  const endMs = performance.now() + startMs - (await ageMs());
  while (!isUp(status) && performance.now() < endMs) {
    await delay(askAgainMs);
    status = await askAgent(folder, limitMs());
  }
  return status;
}

/** `host` is absent if the machine was set up by hand. On a worker, `manager` names a manager on which remedies can be run. */
export async function checkAgent(
  places: AgentPlaces,
  host?: HostDescription,
  manager?: Promise<string | undefined>,
): Promise<Finding[]> {
  if (!existsSync(places.settings)) return [];
  const status = await statusAfterStart(places.stateDir);
  if (status !== null) return findingsOf(status, host, await manager);
  const hosts = host && [host.hostId];
  const unit = await stateOfUnit(agentUnit);
  if (isStopped(unit))
    return [failed(check, 'agent_stopped', { maskedUnits: maskedAmong([unit]) }, { hosts })];
  if (unit.state === 'frozen') return [failed(check, 'agent_silent.frozen', {}, { hosts })];
  // A restart does not help an agent that systemd restarts anyway.
  const about = { hosts, ...(unit.state === 'failing' && { stepsOn: [] }) };
  return [failed(check, 'agent_silent.running', { lastError: lastErrorText(agentUnit) }, about)];
}

/** Undefined if the host does not run from its saved state. */
export function savedStateText({ withoutManagerSince }: LocalStatus): string | undefined {
  if (withoutManagerSince === undefined) return undefined;
  return `runs from its saved state since ${time(withoutManagerSince)}: its containers keep running and can restart, and new ones start while it has spare addresses`;
}

function findingsOf(
  status: LocalStatus,
  own: HostDescription | undefined,
  manager: string | undefined,
): Finding[] {
  const { host, paths, downHosts = [] } = status;
  const savedState = savedStateText(status);
  const stepsOn = manager === undefined ? [] : [manager];
  const findings: Finding[] = [
    ...troubleFindings(status, stepsOn),
    ...pathFindings(status, own),
    ...downHosts.map((peer) =>
      failed(`host ${peer}`, 'host_down.peer', {}, { hosts: [peer], stepsOn }),
    ),
    ...(savedState ? [failed(check, 'runs_from_saved_state', { host, savedState })] : []),
    ...reportedFindings(status, manager),
  ];
  const broken = findings.filter(({ state }) => state === 'broken');
  const warnings = findings.filter(({ state }) => state === 'warning');
  if (broken.length > 0) return [...broken, ...warnings];
  const reached = paths.length === 0 ? '' : `, and all tested paths to other hosts work`;
  return [passed(check, `host ${host} is up${reached}`), ...warnings];
}

/** Returns the problems that the agent tells the registry too. */
function reportedFindings(status: LocalStatus, manager: string | undefined): Finding[] {
  const { host: id, faults, isDrained: isDraining, problems = [] } = status;
  // This run cannot tell whether the others last. `doctor` has its own checks for them.
  const lasting = problems.filter(({ code }) => kindOf(code)?.settleMs === undefined);
  return [
    ...faultProblems({ id, faults, isDraining }),
    ...lasting.map((reported) => reportedProblem({ id }, reported)),
  ].map((problem) => {
    // A worker has no token for the commands of the cluster.
    const remedy = problem.remedy?.map((step) =>
      step.action === 'run' ? { ...step, host: step.host ?? manager } : step,
    );
    return { ...findingOf(problem), remedy };
  });
}

const unansweredCodes: readonly unknown[] = [
  'unavailable',
  'deadline_exceeded',
  'unknown_outcome',
  'no_leader',
];

function troubleFindings(
  { host, trouble, troubleCode }: LocalStatus,
  managers: readonly string[],
): Finding[] {
  if (trouble === undefined) return [];
  // The registry's text offers two remedies, and only the operator can choose one.
  const id = troubleCode === 'host_removed' ? 'host_removed' : 'agent_cut_off';
  const stepsOn = unansweredCodes.includes(troubleCode) ? managers : [];
  return [failed(check, id, { host, trouble }, { hosts: [host], stepsOn })];
}

function pathFindings(
  { host, paths, silentHosts = [] }: LocalStatus,
  own: HostDescription | undefined,
): Finding[] {
  const broken = paths.filter(({ state }) => state !== 'ok');
  const isSilent = ({ host: peer }: Reachability): boolean => silentHosts.includes(peer);
  const off = broken
    .filter(isSilent)
    .map(({ host: peer }) => failed(`host ${peer}`, 'host_off.peer', {}, { hosts: [peer] }));
  const ofPaths = broken.map((path) => {
    const cause = isSilent(path) ? 'no frames arrive' : pathRemedy(path);
    const values = { from: host, to: path.host, network: path.network, cause };
    return raise('path_broken', ofHost({ id: host }), values, { hosts: [host, path.host] });
  });
  const toRunning = paths
    .filter((path) => !isSilent(path))
    .map((path) => ({ ...path, from: host, to: path.host }));
  const tunnelPortOf = (id: string) => (id === host ? own?.tunnelPort : undefined);
  const closed = closedPortProblems(toRunning, own?.ports.vxlan, tunnelPortOf);
  return [...off, ...[...closed, ...ofPaths].map(findingOf)];
}
