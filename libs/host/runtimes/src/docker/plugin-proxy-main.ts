// The proxy process, which receives the engine's plugin calls. Like containerd's shims, it keeps running when the agent that has started
// it ends, so no call is lost while the agent restarts. It exits if no agent returns.
//
// After an upgrade it starts a successor. Otherwise it would run the former Node, with its faults, until the next boot.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readlinkSync, rmSync, statSync } from 'node:fs';
import { connected, listenAt } from '@skein/machine';
import { proxyTo } from './plugin-proxy';

const checkEveryMs = 2_000;
/** Longer than a restart or an upgrade of the agent takes. */
const absenceLimitMs = 30_000;

const [engineSocket = '', agentSocket = ''] = process.argv.slice(2);
let seenAt = performance.now();
let hasSuccessor = false;
const proxy = proxyTo(agentSocket);
void start();

async function start(): Promise<void> {
  await listenAt(engineSocket, (path) => once(proxy.listen(path), 'listening'));
  const { ino } = statSync(engineSocket);
  setInterval(() => void check(ino), checkEveryMs);
}

/** `ino`: the inode of this proxy's socket. */
async function check(ino: number): Promise<void> {
  const agent = await connected(agentSocket);
  agent?.destroy();
  if (agent !== null) seenAt = performance.now();
  const isReplaced = statSync(engineSocket, { throwIfNoEntry: false })?.ino !== ino;
  if (hasSuccessor && isReplaced && proxy.isIdle()) process.exit(0);
  if (agent !== null && !hasSuccessor && isOutdated()) startSuccessor();
  if (performance.now() - seenAt < absenceLimitMs) return;
  if (!isReplaced) rmSync(engineSocket);
  process.exit(0);
}

function isOutdated(): boolean {
  return readlinkSync('/proc/self/exe').endsWith(' (deleted)');
}

/** If it fails, this process goes on serving. */
function startSuccessor(): void {
  hasSuccessor = true;
  const args = [...process.execArgv, ...process.argv.slice(1)];
  spawn(process.execPath, args, { detached: true, stdio: 'inherit' })
    .on('error', () => undefined)
    .unref();
}
