// The program that passes a call of a rootless Podman to the agent, and prints the answer. For
// `setup`, it runs in the container's network namespace: that is how the agent learns of it.

import { randomBytes } from 'node:crypto';
import { createConnection } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { readText, stdout } from '@skein/machine';
import type { RootlessAnswer, RootlessCall } from './protocol';

/**
 * The agent may be restarting, or the host booting. It also finds out by itself that a container
 * has ended.
 */
const waitSeconds = { create: 10, setup: 60, teardown: 3 };
const pauseMs = 200;

async function ask(path: string, command: RootlessCall['command']): Promise<RootlessAnswer> {
  const signal = AbortSignal.timeout(waitSeconds[command] * 1_000);
  const call = {
    command,
    id: randomBytes(5).toString('hex'),
    input: readText('-', 'the call of netavark'),
  };
  for (let isRepeated = false; !signal.aborted; await sleep(pauseMs)) {
    const socket = createConnection({ path, signal });
    socket.write(`${JSON.stringify({ ...call, isRepeated } satisfies RootlessCall)}\n`);
    const answer = await text(socket).catch(() => '');
    if (answer.endsWith('\n')) return JSON.parse(answer) as RootlessAnswer;
    isRepeated ||=
      socket.bytesWritten > 0 && socket.errored?.message.startsWith('connect') !== true;
  }
  const error = `The Skein agent has not answered within ${waitSeconds[command]} seconds`;
  return { exitCode: 1, body: { error } };
}

const [path = '', command] = process.argv.slice(2);
void ask(path, command as RootlessCall['command']).then(({ exitCode, body }) => {
  // Podman must be able to remove a container whose user has lost the permission.
  if (command === 'teardown') return;
  stdout.line(JSON.stringify(body));
  process.exitCode = exitCode;
});
