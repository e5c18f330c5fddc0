// System calls for network namespaces, and for sockets in them (ADR 7).

import { closeSync, openSync } from 'node:fs';
import { getSystemErrorName, promisify } from 'node:util';
import { tryOr } from '@skein/basics';

/** The functions of libc that Node does not provide. Each returns -1 on failure. */
export interface Libc {
  setns(namespace: number, kind: number): number;
  unshare(kind: number): number;
  mount(source: string, target: string, type: string, flags: number, data: null): number;
  umount2(target: string, flags: number): number;
  /** These two need glibc 2.36, so they are looked up when they are called. */
  openTree(folder: number, path: string, flags: number): number;
  moveMount(from: number, fromPath: string, to: number, toPath: string, flags: number): number;
  /** For sockets in a worker thread, where Node warns about closing a descriptor that it has not opened. */
  close(descriptor: number): number;
  /** Closes in the background. A socket of netfilter waits for the kernel when it is closed. */
  closeLater(descriptor: number): void;
  socket(family: number, kind: number, protocol: number): number;
  setsockopt(socket: number, level: number, option: number, value: Buffer, size: number): number;
  bind(socket: number, address: Buffer, size: number): number;
  getsockopt(socket: number, level: number, option: number, value: Buffer, size: Buffer): number;
  connect(socket: number, address: Buffer, size: number): number;
  listen(socket: number, backlog: number): number;
  /** `poll` of the C library. Each `pollfd` is two of these numbers. */
  pollNow(descriptors: Int32Array, count: number, timeoutMs: 0): number;
  /** Gives free memory back to the kernel. Only glibc keeps any, and has this function. */
  mallocTrim: ((keptBytes: number) => number) | undefined;
  recv(socket: number, into: Uint8Array, size: number, flags: number): number;
  sendto(
    socket: number,
    data: Buffer,
    size: number,
    flags: number,
    to: Buffer,
    toSize: number,
  ): number;
  /** Sends in the background. The kernel may take long over a transaction of netfilter. */
  sendtoLater(...args: Parameters<Libc['sendto']>): Promise<number>;
  ioctl(descriptor: number, request: number, data: Buffer): number;
  /** Returns 0 on failure. */
  if_nametoindex(name: string): number;
  errno(): number;
  strerror(errno: number): string;
  /** Lets Node's event loop wait for a socket of a kind that Node does not know. */
  poll(descriptor: number, onReadable: () => void): Poll;
}

export interface Poll {
  start(onReadable: () => void): void;
  stop(): void;
  unref(): void;
  close(): void;
}

// From the Linux headers. Equal on all processors that Node has builds for.
const CLONE_NEWNET = 0x4000_0000;
const SOCK_NONBLOCK = 0x800;
const SOCK_CLOEXEC = 0x8_0000;
const SOL_SOCKET = 1;
const SO_RCVBUF = 8;
const SO_RCVBUFFORCE = 33;

let loading: Promise<Libc> | undefined;

/** Loaded on first use, so that a processor for which the package has no build gives a fault that the agent can report. */
export function loadLibc(): Promise<Libc> {
  loading ??= import('koffi').then(({ default: koffi }) => {
    const libc = koffi.load(null);
    const close = libc.func('int close(int)');
    const sendto = libc.func(
      'long sendto(int, const uint8_t *, size_t, int, const uint8_t *, uint32_t)',
    );
    return {
      setns: libc.func('int setns(int, int)'),
      unshare: libc.func('int unshare(int)'),
      mount: libc.func(
        'int mount(const char *, const char *, const char *, unsigned long, void *)',
      ),
      umount2: libc.func('int umount2(const char *, int)'),
      openTree: (...args) => libc.func('int open_tree(int, const char *, uint32_t)')(...args),
      moveMount: (...args) =>
        libc.func('int move_mount(int, const char *, int, const char *, uint32_t)')(...args),
      close,
      closeLater: (descriptor) => close.async(descriptor, () => undefined),
      socket: libc.func('int socket(int, int, int)'),
      setsockopt: libc.func('int setsockopt(int, int, int, const uint8_t *, uint32_t)'),
      bind: libc.func('int bind(int, const uint8_t *, uint32_t)'),
      getsockopt: libc.func('int getsockopt(int, int, int, void *, void *)'),
      connect: libc.func('int connect(int, const uint8_t *, uint32_t)'),
      listen: libc.func('int listen(int, int)'),
      pollNow: libc.func('int poll(void *, unsigned long, int)'),
      mallocTrim: tryOr(() => libc.func('int malloc_trim(size_t)'), undefined),
      recv: libc.func('long recv(int, void *, size_t, int)'),
      sendto,
      sendtoLater: promisify(sendto.async.bind(sendto)) as Libc['sendtoLater'],
      ioctl: libc.func('int ioctl(int, unsigned long, void *)'),
      if_nametoindex: libc.func('uint32_t if_nametoindex(const char *)'),
      errno: () => koffi.errno(),
      strerror: libc.func('const char *strerror(int)'),
      poll: (descriptor, onReadable) => koffi.node.poll(descriptor, onReadable),
    } as Libc;
  });
  return loading;
}

/** The namespace of the calling thread. `/proc/self` would be that of the main thread, which enters others for moments. */
export const ownNamespace = '/proc/thread-self/ns/net';

/** `namespace`: a path or an open file. `work` must be synchronous. */
export function inNamespace<T>(libc: Libc, namespace: string | number, work: () => T): T {
  if (typeof namespace === 'string') {
    return withFile(namespace, (file) => inNamespace(libc, file, work));
  }
  return andReturn(libc, () => check(libc, 'setns', libc.setns(namespace, CLONE_NEWNET)), work);
}

/** The namespace ends afterwards, unless `work` mounts it. */
export function inNewNamespace<T>(libc: Libc, work: () => T): T {
  return andReturn(libc, () => check(libc, 'unshare', libc.unshare(CLONE_NEWNET)), work);
}

function andReturn<T>(libc: Libc, enter: () => void, work: () => T): T {
  return withFile(ownNamespace, (own) => {
    enter();
    try {
      return work();
    } finally {
      // Invariant: the agent's own connections belong to the host's namespace.
      if (libc.setns(own, CLONE_NEWNET) !== 0) process.kill(process.pid, 'SIGABRT');
    }
  });
}

export function withFile<T>(path: string, work: (file: number) => T): T {
  const file = openSync(path, 'r');
  try {
    return work(file);
  } finally {
    closeSync(file);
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

/** Without the privilege to exceed it, the system's limit counts. */
export function setReceiveBytes(libc: Libc, socket: number, bytes: number): void {
  const size = Buffer.from(Int32Array.of(bytes).buffer);
  if (libc.setsockopt(socket, SOL_SOCKET, SO_RCVBUFFORCE, size, size.length) !== 0)
    libc.setsockopt(socket, SOL_SOCKET, SO_RCVBUF, size, size.length);
}

export function check(libc: Libc, call: string, result: number): number {
  if (result >= 0) return result;
  throw new Error(`${call}: ${getSystemErrorName(-libc.errno())}`);
}
