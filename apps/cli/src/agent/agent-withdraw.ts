// skein agent withdraw: takes containers of this host out of their services. systemd runs it before
// it stops Docker, and with `--host` as the first step of a shutdown. `skein compose` runs it with
// `--container` before it replaces a replica.

import { createConnection } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { SkeinError } from '@skein/errors';
import { stateDir } from '@skein/install';
import { withdrawSocketName } from '@skein/machine';
import { outputOf } from '../machine/programs';

/** The stop of Docker or of the machine waits for this command. The agent needs up to 3 s for a host that does not answer. */
const limitMs = 8_000;

export interface WithdrawOptions {
  readonly folder?: string;
  readonly host?: boolean;
  readonly container?: string;
}

export async function withdraw(options: WithdrawOptions): Promise<void> {
  const { folder = stateDir, host, container } = options;
  // The unit also stops together with Skein, and the containers go on running then.
  if (host === true && !(await isShuttingDown())) return;
  // The edge check fails from here on, and the host serves until its callers have turned elsewhere.
  if (host === true) await sleep(Number(await ask(folder, 'announce')) || 0);
  const ofDocker = container === undefined ? 'engine' : `container ${container}`;
  const answer = await ask(folder, host === true ? 'host' : ofDocker);
  if (answer !== 'done')
    throw new SkeinError('unavailable', `The agent has not withdrawn the containers: ${answer}`);
}

/** Returns the agent's answer, or the error. */
function ask(folder: string, request: string): Promise<string> {
  const socket = createConnection({
    path: join(folder, withdrawSocketName),
    signal: AbortSignal.timeout(limitMs),
  });
  socket.write(`${request}\n`);
  return text(socket).catch((thrown: NodeJS.ErrnoException) =>
    // A stop of Docker or of the machine goes on without an agent, but a deploy must not.
    ['ENOENT', 'ECONNREFUSED'].includes(thrown.code ?? '') && !request.startsWith('container')
      ? 'done'
      : String(thrown),
  );
}

async function isShuttingDown(): Promise<boolean> {
  const state = await outputOf('systemctl', 'show', '--property=SystemState', '--value');
  return state?.trim() === 'stopping';
}
