// The part of `skein doctor` that looks at the package and the systemd units of this machine.

import { tryOr } from '@skein/basics';
import { unitsOf, type HostDescription } from '@skein/install';
import { readText } from '@skein/machine';
import { agentUnit, loggedError } from '../client/local-agent';
import { partialStates } from '../machine/dpkg';
import { lostManagerPorts } from '../machine/ports';
import { outputOf } from '../machine/programs';
import { failed, type Finding } from './finding';
import { listed } from '../output/texts';

/** How far back the log is searched. It must be long, because a service logs a repeated error only once. */
const logAgeMs = 3_600_000;

export interface UnitState {
  readonly unit: string;
  /** `failing`: it has ended by itself, and systemd starts it again. */
  readonly state: 'running' | 'stopped' | 'masked' | 'frozen' | 'failing';
}

export async function stateOfUnit(unit: string): Promise<UnitState> {
  const properties = '--property=LoadState,ActiveState,SubState,FreezerState,MainPID';
  const shown = (await outputOf('systemctl', 'show', properties, unit)) ?? '';
  const valueOf = (name: string): string =>
    new RegExp(`^${name}=(.*)$`, 'm').exec(shown)?.[1] ?? '';
  if (['inactive', 'failed'].includes(valueOf('ActiveState')))
    return { unit, state: valueOf('LoadState') === 'masked' ? 'masked' : 'stopped' };
  if (valueOf('SubState').startsWith('auto-restart')) return { unit, state: 'failing' };
  const isFrozen = valueOf('FreezerState') === 'frozen' || isSuspended(valueOf('MainPID'));
  return { unit, state: isFrozen ? 'frozen' : 'running' };
}

/** How long the unit's process has run. Infinity if it has none. */
export async function ageOfUnitMs(unit: string): Promise<number> {
  const properties = '--property=MainPID,ExecMainStartTimestampMonotonic';
  const shown = (await outputOf('systemctl', 'show', properties, unit)) ?? '';
  if (!/^MainPID=[1-9]/m.test(shown)) return Infinity;
  const startUs = Number(/Monotonic=(\d+)/.exec(shown)?.[1]);
  return (Number(process.hrtime.bigint() / 1_000n) - startUs) / 1_000;
}

function isSuspended(pid: string): boolean {
  return tryOr(() => /^State:\s+T/m.test(readText(`/proc/${pid}/status`)), false);
}

export const isStopped = ({ state }: UnitState): boolean =>
  state === 'stopped' || state === 'masked';

/** Undefined if none of the units is masked. */
export function maskedAmong(units: readonly UnitState[]): string | undefined {
  const masked = units.filter(({ state }) => state === 'masked').map(({ unit }) => unit);
  return masked.length === 0 ? undefined : masked.join(' ');
}

/** Returns an empty text if the unit has logged no error. */
export function lastErrorText(unit: string): string {
  const cause = loggedError(Date.now() - logAgeMs, unit)?.text;
  return cause === undefined ? '' : `; its last error: ${cause}`;
}

/** Checks the services of a manager. The findings are only warnings, because other managers can do their work. */
export async function checkServices(host: HostDescription): Promise<Finding[]> {
  const services = unitsOf(host).filter((unit) => unit !== agentUnit);
  const units = await Promise.all(services.map(stateOfUnit));
  const check = 'services';
  const about = { hosts: [host.hostId] };
  const findings = units.flatMap(({ unit, state }) => {
    if (state === 'frozen') return failed(check, 'service_frozen', { unit }, about);
    if (state !== 'failing') return [];
    const lastError = lastErrorText(unit);
    return failed(check, 'service_stopped.failing', { unit, lastError }, about);
  });
  // A unit that keeps failing runs for most of the time, so its state does not tell of this.
  for (const holder of host.role === 'manager' ? lostManagerPorts(host) : [])
    findings.unshift(failed(check, 'service_stopped.portLost', { holder }, about));
  const stopped = units.filter(isStopped);
  if (stopped.length === 0) return findings;
  const verb = stopped.length === 1 ? 'is' : 'are';
  const names = listed(stopped.map(({ unit }) => unit));
  const values = { units: names, verb, maskedUnits: maskedAmong(stopped) };
  return [failed(check, 'service_stopped.stopped', values, about), ...findings];
}

export async function checkPackage({ hostId }: HostDescription): Promise<Finding[]> {
  const state = await outputOf('dpkg-query', '--show', '--showformat=${db:Status-Status}', 'skein');
  if (state === undefined || !partialStates.includes(state)) return [];
  return [failed('package', 'package_unfinished', { state }, { hosts: [hostId] })];
}
