// System calls for sockets in other network namespaces (ADR 7).

import { closeSync, openSync } from 'node:fs';
import { getSystemErrorName } from 'node:util';

/** The functions of libc that Node does not provide. Each returns -1 on failure. */
export interface Libc {
  setns(namespace: number, kind: number): number;
  socket(family: number, kind: number, protocol: number): number;
  setsockopt(socket: number, level: number, option: number, value: Buffer, size: number): number;
  bind(socket: number, address: Buffer, size: number): number;
  getsockopt(socket: number, level: number, option: number, value: Buffer, size: Buffer): number;
  connect(socket: number, address: Buffer, size: number): number;
  listen(socket: number, backlog: number): number;
  recv(socket: number, into: Uint8Array, size: number, flags: number): number;
  sendto(
    socket: number,
    data: Buffer,
    size: number,
    flags: number,
    to: Buffer,
    toSize: number,
  ): number;
  /** Returns 0 on failure. */
  if_nametoindex(name: string): number;
  errno(): number;
}

// From the Linux headers. Equal on all processors that Node has builds for.
const CLONE_NEWNET = 0x4000_0000;
const SOCK_NONBLOCK = 0x800;
const SOCK_CLOEXEC = 0x8_0000;

let loading: Promise<Libc> | undefined;

/** Loaded on first use: if the package has no build for a processor, everything except names, probes and announcements still works. */
export function loadLibc(): Promise<Libc> {
  loading ??= import('koffi').then(({ default: koffi }) => {
    const libc = koffi.load(null);
    return {
      setns: libc.func('int setns(int, int)'),
      socket: libc.func('int socket(int, int, int)'),
      setsockopt: libc.func('int setsockopt(int, int, int, const uint8_t *, uint32_t)'),
      bind: libc.func('int bind(int, const uint8_t *, uint32_t)'),
      getsockopt: libc.func('int getsockopt(int, int, int, void *, void *)'),
      connect: libc.func('int connect(int, const uint8_t *, uint32_t)'),
      listen: libc.func('int listen(int, int)'),
      recv: libc.func('long recv(int, void *, size_t, int)'),
      sendto: libc.func(
        'long sendto(int, const uint8_t *, size_t, int, const uint8_t *, uint32_t)',
      ),
      if_nametoindex: libc.func('uint32_t if_nametoindex(const char *)'),
      errno: () => koffi.errno(),
    } as Libc;
  });
  return loading;
}

/** `work` must be synchronous. */
export function inNamespace<T>(libc: Libc, path: string, work: () => T): T {
  const own = openSync('/proc/thread-self/ns/net', 'r');
  try {
    const other = openSync(path, 'r');
    try {
      check(libc, 'setns', libc.setns(other, CLONE_NEWNET));
    } finally {
      closeSync(other);
    }
    try {
      return work();
    } finally {
      // Invariant: the agent's own connections and commands belong to the host's namespace.
      if (libc.setns(own, CLONE_NEWNET) !== 0) process.abort();
    }
  } finally {
    closeSync(own);
  }
}

/** A socket that never blocks, and that child processes do not inherit. */
export function openSocket(libc: Libc, family: number, kind: number, protocol = 0): number {
  return check(libc, 'socket', libc.socket(family, kind | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol));
}

export function enableOption(libc: Libc, socket: number, level: number, option: number): void {
  const yes = Buffer.from(new Int32Array([1]).buffer);
  check(libc, 'setsockopt', libc.setsockopt(socket, level, option, yes, yes.length));
}

export function check(libc: Libc, call: string, result: number): number {
  if (result >= 0) return result;
  throw new Error(`${call}: ${getSystemErrorName(-libc.errno())}`);
}
