// Keeps Skein from starting Docker. systemd listens on Docker's socket too, and starts the engine
// for any connection that it finds there, even for one that came while the engine was stopping.

import { existsSync, readdirSync, readlinkSync, realpathSync } from 'node:fs';
import { tryOr } from '@skein/basics';
import { readOwnFile } from './files/own-file';
import { isWorkerContainer } from './installation';
import { hasSystemd, unitState, type UnitState } from './unit-state';

/** A descriptor of a process: its link in /proc, and the socket that the link names. */
interface Descriptor {
  readonly link: string;
  readonly socket: string;
}

const usualSocket = '/run/docker.sock';
const pidFile = '/run/docker.pid';
/** A line of /proc/net/unix for a listening socket, with its inode and its path. */
const listenerLine = /^\S+ \S+ \S+ 00010000 \S+ \S+ +(\d+) (?:\/var(?=\/run\/))?(.+)$/gm;

/** Running engines' descriptors by the paths of their sockets. An engine closes it as it stops. */
const listeners = new Map<string, Descriptor>();
/** The search for one takes longer with each container. */
const listenersOfSystemd = new Map<string, Descriptor>();

/** Connections that are opened together share one call of `systemctl`. */
let asking: Promise<UnitState> | undefined;

export class EngineNotRunning extends Error {
  /** As for a stopped engine without socket activation. */
  readonly code = 'ECONNREFUSED';

  constructor(readonly isStarting: boolean) {
    super(isStarting ? 'Docker is starting' : 'Docker is stopped');
  }
}

/** To be called just before each connection. Rejects if that connection could start Docker. */
export async function refuseActivation(socketPath: string): Promise<void> {
  // This spares a container's start the time that `systemctl` takes.
  if (isStillOpen(listeners.get(socketPath))) return;
  if (!isActivationSocket(socketPath)) return;
  // The container cannot ask the host's systemd.
  if (isWorkerContainer()) {
    if (stoppingEngine() !== undefined || !existsSync(pidFile)) throw new EngineNotRunning(false);
    return;
  }
  const state = await (asking ??= unitState('docker.service').finally(() => (asking = undefined)));
  // The socket belongs to another program, such as Podman.
  if (state.LoadState === 'not-found') return;
  if (!acceptsConnections(state)) throw new EngineNotRunning(state.SubState.startsWith('start'));
  const found = listenerOf(state.MainPID, socketPath);
  if (typeof found === 'object') listeners.set(socketPath, found);
}

/** Returns the process id of Docker if it has closed its socket, as it does before it stops containers. */
export function stoppingEngine(): string | undefined {
  const pid = tryOr(() => readOwnFile(pidFile).trim(), undefined);
  return pid !== undefined && listenerOf(pid, usualSocket) === 'none' ? pid : undefined;
}

/** In the state `stop`, the engine waits for `skein agent withdraw`, and has had no signal yet. */
export function acceptsConnections({
  SubState,
  MainPID,
}: Pick<UnitState, 'SubState' | 'MainPID'>): boolean {
  return MainPID !== '0' && /^(start-post|running|reload.*|stop)$/.test(SubState);
}

/** Whether systemd listens on this socket. */
export function isActivationSocket(socketPath: string): boolean {
  if (!hasSystemd() || !existsSync(socketPath)) return false;
  if (isStillOpen(listenersOfSystemd.get(socketPath))) return true;
  const found = listenerOf('1', socketPath);
  if (typeof found === 'object') listenersOfSystemd.set(socketPath, found);
  return found === 'hidden' ? realpathSync(socketPath) === usualSocket : found !== 'none';
}

/** `hidden`: only root may see the descriptors of other users' processes. */
function listenerOf(pid: string, socketPath: string): Descriptor | 'none' | 'hidden' {
  try {
    // This throws if the links cannot be read, which `targetOf` would hide.
    readlinkSync(`/proc/${pid}/exe`);
    if (!existsSync(socketPath)) return 'none';
    const path = realpathSync(socketPath);
    const sockets = [...readOwnFile(`/proc/${pid}/net/unix`).matchAll(listenerLine)]
      .filter(([, , boundPath]) => boundPath === path)
      .map(([, inode]) => `socket:[${inode}]`);
    for (const number of readdirSync(`/proc/${pid}/fd`)) {
      const link = `/proc/${pid}/fd/${number}`;
      const socket = targetOf(link);
      if (sockets.includes(socket)) return { link, socket };
    }
    return 'none';
  } catch {
    return 'hidden';
  }
}

function isStillOpen(known: Descriptor | undefined): boolean {
  return known !== undefined && targetOf(known.link) === known.socket;
}

/** Returns an empty string if the descriptor has been closed. */
function targetOf(link: string): string {
  return tryOr(() => readlinkSync(link), '');
}
