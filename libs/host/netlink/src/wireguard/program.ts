// Starts and ends wireguard-go: one process for each device. It outlives the agent (P4), whose successor finds it by its socket. It ends
// by itself when its TUN device or its socket is deleted.

import { spawn, type StdioOptions } from 'node:child_process';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { succeeds, tryOr } from '@skein/basics';
import { readOwnFile } from '@skein/machine';
import { numberAt, SOCK, struct } from '../codec';
import { openSocket, type Libc } from '../libc';
import type { OpenNamespace } from '../open-namespace';
import { answerLimitMs } from './program-control';
import { lackOfProgram, programPath } from './support';

/** The program names its socket after the first name of its device, and knows no other folder. */
const socketFolder = '/var/run/wireguard';
const pollMs = 2;

// From the Linux headers.
const AF_UNIX = 1;
const SOL_SOCKET = 1;
const SO_PEERCRED = 17;
const FIOCLEX = 0x5451;
const FD_SETSIZE = 1_024;

export const socketOf = (name: string): string => `${socketFolder}/${name}.sock`;

/** The names of the programs that have a socket, or have left one. */
export function programNames(): string[] {
  const files = existsSync(socketFolder) ? readdirSync(socketFolder) : [];
  return files.map((file) => file.replace(/\.sock$/, ''));
}

/**
 * Resolves when the device `name` is in `underlay`, and the program listens on its socket. The
 * program keeps the namespaces in `held` alive.
 */
export async function startProgram(
  libc: Libc,
  underlay: OpenNamespace,
  name: string,
  held: readonly OpenNamespace[],
): Promise<void> {
  const lack = lackOfProgram();
  if (lack !== null) throw new Error(`The kernel lacks the module wireguard, and ${lack}`);
  // The program would inherit the sockets of libnftables, and keep their namespaces alive.
  for (let file = 3; file < FD_SETSIZE; file += 1) libc.ioctl(file, FIOCLEX, Buffer.alloc(0));
  // Without output: it complains of each unreachable peer every five seconds, and a pipe would end it with the agent.
  const stdio: StdioOptions = ['ignore', 'ignore', 'ignore', ...held.map(({ file }) => file)];
  const options = { cwd: '/', env: {}, detached: true, stdio };
  const child = underlay.inside(() => spawn(programPath() ?? '', ['--foreground', name], options));
  child.unref();
  let end: string | undefined;
  child.on('error', ({ message }) => (end = message));
  child.on('exit', (code, signal) => (end = signal ?? `exit code ${code}`));
  try {
    await until('start', () => end !== undefined || processOf(libc, name) !== undefined);
  } catch (thrown) {
    child.kill('SIGKILL');
    throw thrown;
  }
  if (end !== undefined) throw new Error(`wireguard-go has failed to start (${end})`);
}

/** Resolves when its port and its names are free. A program that ends by itself would delete the socket of its successor. */
export async function stopProgram(libc: Libc, name: string): Promise<void> {
  const pid = processOf(libc, name);
  // 0: it is in another process namespace.
  if (pid !== undefined && pid > 0) {
    // It may have just ended.
    succeeds(() => process.kill(pid, 'SIGKILL'));
    await until('end', () => hasEnded(pid));
  }
  rmSync(socketOf(name), { force: true });
}

export async function until(verb: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
  const limitMs = performance.now() + answerLimitMs;
  while (!(await isDone())) {
    if (performance.now() > limitMs) throw new Error(`wireguard-go does not ${verb}`);
    await sleep(pollMs);
  }
}

/** The process that listens on the socket, even if it hangs. */
function processOf(libc: Libc, name: string): number | undefined {
  const socket = openSocket(libc, AF_UNIX, SOCK.STREAM);
  try {
    const address = Buffer.concat([struct([2, AF_UNIX]), Buffer.from(`${socketOf(name)}\0`)]);
    if (libc.connect(socket, address, address.length) < 0) return undefined;
    const ucred = Buffer.alloc(12);
    libc.getsockopt(socket, SOL_SOCKET, SO_PEERCRED, ucred, struct([4, ucred.length]));
    return numberAt(ucred, 0, 4);
  } finally {
    libc.close(socket);
  }
}

/** Its files are closed when its last thread has ended, whether or not its parent has noticed. */
function hasEnded(pid: number): boolean {
  return tryOr(() => /^State:\tZ.*^Threads:\t1$/ms.test(readOwnFile(`/proc/${pid}/status`)), true);
}
