// The part of `skein doctor` that asks the agent of this machine. It needs no gateway, which most hosts do not have.

import { existsSync } from 'node:fs';
import { time } from '@skein/cli-output';
import type { LocalStatus } from '@skein/contracts';
import { pathRemedy } from '@skein/errors';
import { agentUnit, askAgent, loggedError } from '../client/local-agent';
import { readDescription, settingsPath, stateDir } from '@skein/install';
import { addressFault, movedManagersHint } from '../setup/choices';
import { connectionFault } from '../setup/gateway-contact';
import { outputOf } from '../setup/programs';
import { stateOfFault, type Finding } from './finding';
import { hostFaultText } from './host';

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

/** An agent logs a repeated error only once. */
const logAgeMs = 3_600_000;

/** Whether this machine has an agent and no gateway. */
export function isWorker(places: AgentPlaces): boolean {
  return existsSync(places.settings) && !existsSync(places.gateway);
}

/** Whether this worker reaches its managers. Undefined on a host that was set up by hand. */
export async function checkManagers(): Promise<Finding[] | undefined> {
  const host = readDescription();
  if (host === undefined) return undefined;
  const { managers, ports } = host;
  const faults = await Promise.all(
    managers.map(({ address }) => connectionFault({ address, port: ports.nats }, host.address)),
  );
  const state = faults.includes(undefined) ? 'warning' : 'broken';
  const findings = managers.map(({ id, address }, at): Finding => {
    const [check, fault] = [`manager ${id}`, faults[at]];
    return fault === undefined
      ? { check, state: 'ok', detail: 'answers; run doctor there to check the whole cluster' }
      : { check, state, detail: `cannot reach port ${ports.nats}/tcp of ${address}: ${fault}` };
  });
  if (state === 'warning' || addressFault(host) !== undefined) return findings;
  return [...findings, { check: 'managers', state, detail: `none answers: ${movedManagersHint}` }];
}

/** On a host of `init` or `join`. Without its address, most other checks fail too. */
export async function checkAddress(): Promise<Finding[]> {
  const host = process.getuid?.() === 0 ? readDescription() : undefined;
  const detail = host && addressFault(host);
  return detail === undefined ? [] : [{ check: 'address', state: 'broken', detail }];
}

export async function checkAgent(places: AgentPlaces): Promise<Finding[]> {
  if (!existsSync(places.settings)) return [];
  const status = await askAgent(places.stateDir);
  if (status !== null) return findingsOf(status);
  const state = await outputOf('systemctl', 'show', '--property=ActiveState', '--value', agentUnit);
  if (state?.trim() === 'inactive')
    return [broken('does not answer, because it is stopped: systemctl start skein.target')];
  const cause = loggedError(Date.now() - logAgeMs)?.text;
  const logged = cause === undefined ? '' : `; its last error: ${cause}`;
  return [broken(`does not answer: see systemctl status ${agentUnit}${logged}`)];
}

/** Undefined if the host does not run from its saved state. */
export function savedStateText({ withoutManagerSince }: LocalStatus): string | undefined {
  if (withoutManagerSince === undefined) return undefined;
  return `runs from its saved state since ${time(withoutManagerSince)}: its containers keep running and can restart, and new ones need a manager`;
}

function findingsOf(status: LocalStatus): Finding[] {
  const { host, trouble, faults, paths } = status;
  const savedState = savedStateText(status);
  const problems = [
    ...(trouble === undefined ? [] : [`host ${host} is not up: ${trouble}`]),
    ...faults.filter((fault) => stateOfFault(fault) === 'broken').map(hostFaultText),
    ...paths.flatMap((path) =>
      path.state === 'ok' ? [] : `${host} → ${path.host} on ${path.network}: ${pathRemedy(path)}`,
    ),
  ];
  const warnings = [
    ...(savedState === undefined ? [] : [`host ${host} ${savedState}`]),
    ...faults.filter((fault) => stateOfFault(fault) === 'warning').map(hostFaultText),
  ].map((detail): Finding => ({ check: 'agent', state: 'warning', detail }));
  if (problems.length > 0) return [...problems.map(broken), ...warnings];
  const reached = paths.length === 0 ? '' : `, and all tested paths to other hosts work`;
  return [{ check: 'agent', state: 'ok', detail: `host ${host} is up${reached}` }, ...warnings];
}

const broken = (detail: string): Finding => ({ check: 'agent', state: 'broken', detail });
