// The proxy process, which receives the engine's plugin calls. Like containerd's shims, it keeps running when the agent that has started
// it ends, so no call is lost while the agent restarts.
// On an installed host, systemd runs it until the uninstall. Elsewhere it exits if no agent
// returns.
//
// After an upgrade it starts a successor. Otherwise it would run the former Node, with its faults, until the next boot.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readlinkSync, rmSync, statSync } from 'node:fs';
import type { Socket } from 'node:net';
import {
  connected,
  listenAt,
  readOwnFile,
  systemTime,
  unitState,
  type UnitState,
} from '@skein/machine';
import { absenceLimitMs, AgentPresence } from './agent-presence';
import { proxyTo } from './plugin-proxy';

/** skein-plugin-proxy.service does not restart after this exit code. */
const withoutDockerCode = 3;
const checkEveryMs = 2_000;

const [engineSocket = '', agentSocket = ''] = process.argv.slice(2);
const isInstalled = /\/skein-(agent\.service|plugin-proxy\.service|worker)$/m.test(
  readOwnFile('/proc/self/cgroup'),
);
let seenAt = performance.now();
let hasSuccessor = false;
/** It ends with the agent. A new connection for each check would wake the agent each time. */
let agent: Socket | null = null;
const agentUnit = async (): Promise<UnitState | undefined> =>
  isInstalled ? unitState('skein-agent.service').catch(() => undefined) : undefined;
const presence = new AgentPresence({ agentSocket, time: systemTime, unitState: agentUnit });
const proxy = proxyTo(agentSocket, presence);
void start();

async function start(): Promise<void> {
  if (engineSocket === '') process.exit(withoutDockerCode);
  await listenAt(engineSocket, (path) => once(proxy.listen(path), 'listening'));
  const { ino } = statSync(engineSocket);
  setInterval(() => void check(ino), checkEveryMs);
}

/** `ino`: the inode of this proxy's socket. */
async function check(ino: number): Promise<void> {
  if (agent?.destroyed !== false || !existsSync(agentSocket)) {
    agent?.destroy();
    agent = (await connected(agentSocket))?.resume() ?? null;
  }
  if (agent !== null) seenAt = performance.now();
  presence.follow(agent !== null);
  const isReplaced = statSync(engineSocket, { throwIfNoEntry: false })?.ino !== ino;
  if (isReplaced && proxy.isIdle()) process.exit(0);
  if (agent !== null && !hasSuccessor && isOutdated()) startSuccessor();
  if (performance.now() - seenAt < absenceLimitMs) return;
  seenAt = performance.now();
  // An agent that runs without this socket has got other settings, which a new proxy reads.
  if (isInstalled && ((await agentUnit())?.SubState !== 'running' || existsSync(agentSocket)))
    return;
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
