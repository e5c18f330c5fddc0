// skein agent withdraw: takes Docker's containers on this host out of their services. systemd runs it before it stops Docker.

import { createConnection } from 'node:net';
import { join } from 'node:path';
import { SkeinError } from '@skein/errors';
import { stateDir } from '@skein/install';
import { withdrawSocketName } from '@skein/machine';
import { outputOf } from '../setup/programs';

/** Docker's stop waits for it. The agent needs up to 3 s for a host that does not answer. */
const limitMs = 8_000;

export async function withdraw({ folder = stateDir }: { readonly folder?: string }): Promise<void> {
  const system = await outputOf('systemctl', 'show', '--property=SystemState', '--value');
  const socket = createConnection({
    path: join(folder, withdrawSocketName),
    signal: AbortSignal.timeout(limitMs),
  });
  socket.write(system?.trim() === 'stopping' ? 'host' : 'engine');
  const answer = await socket
    .setEncoding('utf8')
    .toArray()
    .then(
      (parts) => parts.join(''),
      // Without an agent, there is nobody to tell.
      (thrown: NodeJS.ErrnoException) =>
        ['ENOENT', 'ECONNREFUSED'].includes(thrown.code ?? '') ? 'done' : String(thrown),
    );
  if (answer !== 'done')
    throw new SkeinError('unavailable', `The agent has not withdrawn the containers: ${answer}`);
}
