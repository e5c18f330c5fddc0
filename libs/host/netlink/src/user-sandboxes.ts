// The network namespaces of rootless containers. Nothing that a user says counts here: the kernel
// tells who has connected to a Unix socket, from which namespace, and who owns that namespace.

import { randomBytes } from 'node:crypto';
import { fstatSync, readdirSync, statSync, type Stats } from 'node:fs';
import type { Socket } from 'node:net';
import { tryOr } from '@skein/basics';
import { numberAt, struct } from './codec';
import { check, type Libc } from './libc';
import { NamespaceFiles, userSandboxNames, type KernelSettings } from './namespace-files';

// From the Linux headers.
const SOL_SOCKET = 1;
const SO_PEERCRED = 17;
const SIOCGSKNS = 0x894c;
const NS_GET_USERNS = 0xb701;
const NS_GET_PARENT = 0xb702;
const NS_GET_OWNER_UID = 0xb704;

/** Node tells neither the peer nor the descriptor of a socket. */
const descriptorOf = (socket: Socket): number =>
  (socket as unknown as { _handle: { fd: number } })._handle.fd;

const isSame = (one: Stats, other: Stats | undefined): boolean =>
  one.ino === other?.ino && one.dev === other.dev;
const statOf = (path: string): Stats | undefined => tryOr(() => statSync(path), undefined);

const namespaceOf = (process: string): number | undefined => statOf(`/proc/${process}/ns/net`)?.ino;

/** Returns the lowest id of a process in each network namespace. */
function processesByNamespace(): Map<number | undefined, string> {
  const ids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  return new Map(
    ids.toSorted((one, other) => Number(other) - Number(one)).map((id) => [namespaceOf(id), id]),
  );
}

export class UserSandboxes {
  /** A process of each namespace, so that most checks need not read all processes. */
  #processes = new Map<string, string>();
  readonly #files: NamespaceFiles;

  constructor(
    private readonly libc: Libc,
    private readonly settings: KernelSettings,
  ) {
    this.#files = new NamespaceFiles(settings, userSandboxNames);
  }

  /** Returns the id of the user who has connected. */
  callerOf(socket: Socket): number {
    const ucred = Buffer.alloc(12);
    const size = struct([4, ucred.length]);
    const result = this.libc.getsockopt(descriptorOf(socket), SOL_SOCKET, SO_PEERCRED, ucred, size);
    check(this.libc, 'getsockopt', result);
    return numberAt(ucred, 4, 4);
  }

  /**
   * Mounts the network namespace from which the caller has connected, and returns its path.
   * Undefined if the caller does not own that namespace.
   */
  mountCallers(socket: Socket): string | undefined {
    const uid = this.callerOf(socket);
    return this.#withOpened(descriptorOf(socket), SIOCGSKNS, (netns) => {
      const owner = this.#withOpened(netns, NS_GET_USERNS, (userns) => this.#ownerOf(userns));
      if (owner !== uid) return undefined;
      const mounted = this.paths().find((path) => isSame(fstatSync(netns), statOf(path)));
      if (mounted !== undefined) return mounted;
      const name = `${this.settings.netnsPrefix}user-${uid}-${randomBytes(6).toString('hex')}`;
      this.#files.create(this.libc, name, netns);
      return this.#files.pathOf(name);
    });
  }

  paths(): string[] {
    return this.#files.names().map((name) => this.#files.pathOf(name));
  }

  /** The namespace ends then, unless its user still holds it. */
  unmountExcept(kept: ReadonlySet<string | undefined>): void {
    for (const name of this.#files.names())
      if (!kept.has(this.#files.pathOf(name))) this.#files.remove(this.libc, name);
  }

  /** Returns those of the namespaces in which no process runs. */
  emptyAmong(paths: readonly string[]): Set<string> {
    const known = this.#processes;
    this.#processes = new Map();
    let all: Map<number | undefined, string> | undefined;
    for (const path of paths) {
      const inode = statOf(path)?.ino;
      if (inode === undefined) continue;
      const last = known.get(path);
      const isThere = last !== undefined && namespaceOf(last) === inode;
      const id = isThere ? last : (all ??= processesByNamespace()).get(inode);
      if (id !== undefined) this.#processes.set(path, id);
    }
    return new Set(paths.filter((path) => !this.#processes.has(path)));
  }

  /**
   * Returns who has created the outermost user namespace around this one. A container may have one
   * of its own inside its user's. Undefined for that of the host.
   */
  #ownerOf(userns: number): number | undefined {
    const ofHost = statSync('/proc/self/ns/user');
    if (isSame(ofHost, fstatSync(userns))) return undefined;
    return this.#withOpened(userns, NS_GET_PARENT, (parent) => {
      if (!isSame(ofHost, fstatSync(parent))) return this.#ownerOf(parent);
      const uid = Buffer.alloc(4);
      check(this.libc, 'ioctl', this.libc.ioctl(userns, NS_GET_OWNER_UID, uid));
      return numberAt(uid, 0, 4);
    });
  }

  /** For a request that opens a namespace. */
  #withOpened<Result>(file: number, request: number, work: (opened: number) => Result): Result {
    const opened = check(this.libc, 'ioctl', this.libc.ioctl(file, request, Buffer.alloc(4)));
    try {
      return work(opened);
    } finally {
      this.libc.close(opened);
    }
  }
}
