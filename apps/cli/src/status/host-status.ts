// skein status on a host of a cluster: its role, its units and its agent. It asks only this machine.

import { colors, Output } from '@skein/cli-output';
import { readDescription, stateDir, unitsOf } from '@skein/install';
import { heldText } from '@skein/share';
import { adviceOf, drainText, hostFaultText, isDrainFault } from '@skein/problems';
import { askAgent } from '../client/local-agent';
import { savedStateText } from '../doctor/agent-checks';
import { addressFault, movedManagersHint } from '../machine/choices';
import { demandRootAndSystemd } from '../machine/machine-checks';
import { outputOf } from '../machine/programs';

export async function hostStatus(json: boolean): Promise<void> {
  demandRootAndSystemd();
  const host = readDescription()!;
  const agent = await askAgent(stateDir);
  const units = await Promise.all(
    unitsOf(host).map(async (unit) => {
      const state = await outputOf('systemctl', 'show', '--property=SubState', '--value', unit);
      return { unit, state: state?.trim() ?? 'unknown' };
    }),
  );
  const moved = addressFault(host);
  const fault = moved && adviceOf('address_gone', moved);
  const trouble = fault ?? (agent === null ? 'the agent does not answer' : agent.trouble);
  const isCutOff = host.role === 'worker' && trouble !== fault && agent?.awaitsRestore !== true;
  const { faults = [], paths = [], addresses = {}, withoutManagerSince } = agent ?? {};
  const isDrained = agent?.isDrained ?? false;
  const problems = agent?.problems?.filter(({ isTentative }) => !isTentative) ?? [];
  const savedState = agent === null ? undefined : savedStateText(agent);
  const { hostId, address, role, clusterId, managers } = host;
  const status = { hostId, address, role, clusterId, managers, isUp: trouble === undefined };
  const broken = paths.filter(({ state }) => state !== 'ok').map((path) => path.host);
  const states = units.map(
    ({ unit, state }) => `${unit.replace(/^skein.|\.service$/g, '')} ${state}`,
  );
  const rows = [
    ['host', `${hostId} at ${address}, a ${role} of cluster ${clusterId}`],
    ['state', trouble === undefined ? colors.green('up') : colors.red(`not up: ${trouble}`)],
    ...(savedState === undefined ? [] : [['', colors.yellow(savedState)]]),
    ...(isDrained
      ? [
          ['drain', colors.yellow(`${hostId} ${drainText(faults)}`)],
          ['', `to end it, run on a manager: skein host undrain ${hostId}`],
        ]
      : []),
    ['managers', managers.map((each) => `${each.id} (${each.address})`).join(', ')],
    ...(isCutOff ? [['', movedManagersHint]] : []),
    ['units', states.join(', ')],
    ...Object.entries(addresses).map(([name, held]) => ['network', `${name}: ${heldText(held)}`]),
    ...faults
      .filter((fault) => !isDrained || !isDrainFault(fault))
      .map((fault) => ['fault', hostFaultText(fault)]),
    ...problems.map(({ detail }) => ['problem', detail]),
    ...(broken.length === 0 ? [] : [['paths', `broken to ${broken.join(', ')}: see skein doctor`]]),
  ];
  const more = { withoutManagerSince, isDrained, units, faults, problems, paths, addresses };
  new Output(json).show({ ...status, trouble, ...more }, () =>
    rows.map(([name = '', text]) => `${colors.dim(name.padEnd(9))} ${text}`),
  );
}
