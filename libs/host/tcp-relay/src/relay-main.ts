// The process that carries this host's WireGuard packets to the managers over TCP. It keeps running
// when the agent ends (P4). It ends when it has no path to carry, or when its socket is deleted.

import { once } from 'node:events';
import { rmSync, statSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { Mutex } from '@skein/basics';
import { listenAt } from '@skein/machine';
import { PacketPath, type PathState } from './packet-path';
import type { RelayQuestion } from './relay-process';

const checkEveryMs = 1_000;
/** Time for the agent that has started the process to ask for a path. */
const idleLimitMs = 10_000;

const [, , socketPath = '', version = ''] = process.argv;
/** By the manager's public key. */
const paths = new Map<string, PacketPath>();
const questions = new Mutex();

async function follow(question: RelayQuestion): Promise<PathState[]> {
  if (question.version !== version) process.exit(0);
  for (const [publicKey, path] of paths) {
    if (question.paths.some((wanted) => wanted.publicKey === publicKey)) continue;
    path.close();
    paths.delete(publicKey);
  }
  const states: PathState[] = [];
  for (const settings of question.paths) {
    const path = paths.get(settings.publicKey) ?? (await PacketPath.open(settings));
    paths.set(settings.publicKey, path);
    states.push(path.follow(settings));
  }
  return states;
}

/** An agent that is killed may leave half a question. */
async function answer(agent: Socket): Promise<void> {
  let text = '';
  agent.setEncoding('utf8').on('data', (part: string) => (text += part));
  await once(agent, 'end');
  const question = JSON.parse(text) as RelayQuestion;
  agent.end(JSON.stringify(await questions.pass(() => follow(question))));
}

async function main(): Promise<void> {
  // Only root may connect, since the questions have a key of the cluster.
  process.umask(0o077);
  const server = createServer({ allowHalfOpen: true }, (agent) => {
    agent.on('error', () => agent.destroy());
    answer(agent).catch(() => agent.destroy());
  });
  await listenAt(socketPath, (path) => once(server.listen(path), 'listening'));
  const { ino } = statSync(socketPath);
  setInterval(() => {
    if (statSync(socketPath, { throwIfNoEntry: false })?.ino !== ino) process.exit(0);
    if (paths.size > 0 || performance.now() < idleLimitMs) return;
    rmSync(socketPath);
    process.exit(0);
  }, checkEveryMs);
}

void main();
