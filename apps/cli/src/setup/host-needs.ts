// What `init`, `join` and `leave` need besides files and units: the wait until the host is up, the cluster, and the clean-up.

import { SkeinError } from '@skein/errors';
import {
  logHint,
  NotUpYet,
  stateDir,
  unitsOf,
  type HostNeeds,
  type HostSetup,
} from '@skein/install';
import { homeFolder } from '@skein/machine';
import { loggedError, type LoggedError } from '../client/local-agent';
import { cleanUp } from '../agent/agent';
import { waitUntilUp } from '../machine/agent-start';
import { tellCluster } from './departure';
import { findNatsServer } from '../machine/manager-programs';
import { outputOf } from '../machine/programs';
import type { Steps } from '../output/steps';

/** A service may fail once or twice while those that it uses start. */
const maxRestarts = 3;
/** This is long enough even for an emulated processor. A refusal or a crash ends the wait at once. */
const upTimeoutMs = 300_000;

export const hostNeeds = (steps: Steps): HostNeeds => ({
  steps,
  homeFolder,
  findNatsServer,
  tellCluster,
  cleanUp,
  bringUp: (setup, start) => bringUp(steps, setup, start),
});

async function bringUp(steps: Steps, setup: HostSetup, start: () => Promise<void>): Promise<void> {
  const { hostId, address, role } = setup.host;
  const units = unitsOf(setup.host);
  const sinceMs = Date.now();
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
    // The second case is systemd's own start timeout, after which systemd starts the unit again.
    const isLate = thrown instanceof NotUpYet || message.includes('a timeout was exceeded');
    if (isLate) throw new NotUpYet('unavailable', text, { hint: lateHint });
    throw new SkeinError('unavailable', text, { hint: logHint });
  }
}

const lateHint = `Nothing was undone. Run the same command again to go on, or 'skein leave --force' to give up. ${logHint}`;

async function crashOf(units: string[], sinceMs: number): Promise<LoggedError | undefined> {
  const counts = await outputOf('systemctl', 'show', '--property=NRestarts', '--value', ...units);
  const unit =
    units[(counts?.match(/\d+/g) ?? []).findIndex((each) => Number(each) >= maxRestarts)];
  if (unit === undefined) return undefined;
  const { text = 'it has logged no error', isPassing = false } = loggedError(sinceMs, unit) ?? {};
  return { text: `${unit} does not keep running: ${text}`, isFinal: !isPassing };
}
