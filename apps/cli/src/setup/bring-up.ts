// The part that `init` and `join` share after their checks: writes the files, starts the units, and waits until the host is up.

import { SkeinError } from '@skein/errors';
import {
  ensureHost,
  ensureUnits,
  stateDir,
  stopHost,
  systemctl,
  unitsOf,
  wipeHost,
  type HostSetup,
} from '@skein/install';
import { homeFolder } from '@skein/machine';
import { loggedError, type LoggedError } from '../client/local-agent';
import { cleanUp } from '../commands/agent';
import { NotUpYet, waitUntilUp } from '../commands/agent-start';
import { tellCluster } from './departure';
import { findNatsServer } from './manager-programs';
import { outputOf } from './programs';
import type { Steps } from './steps';

/** A service may fail once or twice while those that it uses start. */
const maxRestarts = 3;
/** Enough for an emulated processor. A refusal or a crash ends the wait at once. */
const upTimeoutMs = 300_000;

export async function bringUp(steps: Steps, setup: HostSetup): Promise<void> {
  const { hostId, address, role } = setup.host;
  const units = unitsOf(setup.host);
  const sinceMs = Date.now();
  const start = async (): Promise<void> => {
    await ensureUnits(homeFolder(), findNatsServer());
    // Also resets the counts of restarts.
    await systemctl('reset-failed', 'skein*');
    await ensureHost(setup);
  };
  const what = role === 'manager' ? 'NATS, the manager, the services and the agent' : 'the agent';
  try {
    await steps.run(`starting ${what}`, start(), () => `Started ${what}`);
    const isUp = waitUntilUp(
      stateDir,
      async () => (await crashOf(units, sinceMs)) ?? loggedError(sinceMs),
      upTimeoutMs,
    );
    await steps.run('waiting for the host', isUp, () => `Host ${hostId} is up at ${address}`);
  } catch (thrown) {
    const { message } = SkeinError.from(thrown);
    const cause = message.replace(/^The agent is installed.*?: |\nSee "systemctl.*/g, '');
    // The first unit with an error is likely the cause, since each uses those before it.
    const [logged] = units.flatMap((unit) => {
      const text = unit.includes('nats') ? undefined : loggedError(sinceMs, unit)?.text;
      return text === undefined ? [] : { unit, text };
    });
    const isNew = logged !== undefined && !cause.includes(logged.text);
    const more = isNew ? `\n  ${logged.unit}: ${logged.text}` : '';
    const text = `Host ${hostId} is not up: ${cause}${more}`;
    // The second is systemd's own limit for a start. It starts the unit again.
    const isLate = thrown instanceof NotUpYet || message.includes('a timeout was exceeded');
    if (isLate) throw new NotUpYet('unavailable', text, { facts: { hint: lateHint } });
    throw new SkeinError('unavailable', text, { facts: { hint: logHint } });
  }
}

const logHint = "The log: journalctl -u 'skein*'";
const lateHint = `Nothing was undone. Run the same command again to go on, or 'skein leave --force' to give up. ${logHint}`;

async function crashOf(units: string[], sinceMs: number): Promise<LoggedError | undefined> {
  const counts = await outputOf('systemctl', 'show', '--property=NRestarts', '--value', ...units);
  const unit =
    units[(counts?.match(/\d+/g) ?? []).findIndex((each) => Number(each) >= maxRestarts)];
  if (unit === undefined) return undefined;
  const { text = 'it has logged no error', isPassing = false } = loggedError(sinceMs, unit) ?? {};
  return { text: `${unit} does not keep running: ${text}`, isFinal: !isPassing };
}

/** Removes a new host again if `work` fails, so that the next attempt starts afresh. A host that is only late stays. */
export async function orUndo(steps: Steps, setup: HostSetup, work: () => Promise<void>) {
  try {
    await work();
  } catch (thrown) {
    if (thrown instanceof NotUpYet) throw thrown;
    const { code, message } = SkeinError.from(thrown);
    await steps.out.progress('undoing the changes', undo(setup));
    const hint = `All changes to this machine were undone. ${logHint}`;
    throw new SkeinError(code, message, { facts: { hint } });
  }
}

async function undo(setup: HostSetup): Promise<void> {
  await stopHost();
  // If the agent has got as far as joining, its id would stay taken.
  if (setup.host.role === 'worker') await tellCluster(setup, false).catch(() => undefined);
  await removeAll(setup);
}

/** After `stopHost`. Returns what stays for running containers. */
export async function removeAll(setup: HostSetup): Promise<{ path: string; reason: string }[]> {
  const left = cleanUp(homeFolder());
  await wipeHost(setup, homeFolder());
  return left;
}
