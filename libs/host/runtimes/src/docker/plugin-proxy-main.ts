// The proxy process, which receives the engine's plugin calls. Like containerd's shims, it keeps running when the agent that has started
// it ends, so no call is lost while the agent restarts. It exits if no agent returns.

import { once } from 'node:events';
import { rmSync, statSync } from 'node:fs';
import { connected, listenAt } from '@skein/machine';
import { proxyTo } from './plugin-proxy';

const checkEveryMs = 2_000;
/** Longer than a restart or an upgrade of the agent takes. */
const absenceLimitMs = 30_000;

const [engineSocket = '', agentSocket = ''] = process.argv.slice(2);
let seenAt = performance.now();
void start();

async function start(): Promise<void> {
  await listenAt(engineSocket, (path) => once(proxyTo(agentSocket).listen(path), 'listening'));
  const { ino } = statSync(engineSocket);
  setInterval(() => void check(ino), checkEveryMs);
}

/** `ino`: the inode of this proxy's socket. */
async function check(ino: number): Promise<void> {
  const agent = await connected(agentSocket);
  agent?.destroy();
  if (agent !== null) seenAt = performance.now();
  if (performance.now() - seenAt < absenceLimitMs) return;
  // Another proxy may have replaced the socket.
  if (statSync(engineSocket, { throwIfNoEntry: false })?.ino === ino) rmSync(engineSocket);
  process.exit(0);
}
