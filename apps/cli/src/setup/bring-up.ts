// The part that `init` and `join` share after their checks: writes the files, starts the units, and waits until the host is up.

import { SkeinError } from '@skein/errors';
import { ensureHost, ensureUnits, stateDir, unitsOf, type HostSetup } from '@skein/install';
import { homeFolder } from '@skein/machine';
import { loggedError } from '../client/local-agent';
import { waitUntilUp } from '../commands/agent-start';
import { tellCluster } from './departure';
import { outputOf } from './programs';
import type { Steps } from './steps';
import { stopHost, wipeHost } from './wipe';

export async function bringUp(steps: Steps, setup: HostSetup): Promise<void> {
  const { hostId, address, role } = setup.host;
  const sinceMs = Date.now();
  const started = ensureUnits(homeFolder()).then(() => ensureHost(setup));
  const what = role === 'manager' ? 'NATS, the manager, the services and the agent' : 'the agent';
  await steps.run(`starting ${what}`, started, () => `Started ${what}`);
  const isUp = waitUntilUp(stateDir, () => loggedError(sinceMs));
  await steps.run('waiting for the host', isUp, () => `Host ${hostId} is up at ${address}`);
}

/** Removes a new host again if `work` fails, so that the next attempt starts afresh. */
export async function orUndo(steps: Steps, setup: HostSetup, work: () => Promise<void>) {
  try {
    await work();
  } catch (thrown) {
    const { code, message } = SkeinError.from(thrown);
    const failing = await failingUnits(setup);
    await steps.out.progress('undoing the changes', undo(setup));
    const cause = message.replace(/^The agent is installed, but its host/, 'The host');
    const hint = `All changes to this machine were undone. The log: journalctl -u '${failing[0] ?? 'skein*'}'`;
    const ofUnits = failing.length === 0 ? '' : `; ${failing.join(', ')} did not keep running`;
    throw new SkeinError(code, cause + ofUnits, { facts: { hint } });
  }
}

async function undo(setup: HostSetup): Promise<void> {
  await stopHost();
  // If the agent has got as far as joining, its id would stay taken.
  if (setup.host.role === 'worker') await tellCluster(setup, false).catch(() => undefined);
  await wipeHost(setup);
}

async function failingUnits({ host }: HostSetup): Promise<string[]> {
  const failing: string[] = [];
  for (const unit of unitsOf(host)) {
    const restarts = await outputOf('systemctl', 'show', '--property=NRestarts', '--value', unit);
    if (Number(restarts) > 0) failing.push(unit);
  }
  return failing;
}
