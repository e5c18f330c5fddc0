// Tells whether anything has changed in the namespaces of networks. Each has a netlink socket on which the kernel announces changes of
// links, addresses, routes, neighbors and forwarding entries. The messages are not parsed: it only matters that there are some.

import { closeSync, statSync } from 'node:fs';
import { constants } from 'node:os';
import type { ChangeWatch } from '@skein/agent';
import { check, enableOption, inNamespace, loadLibc, openSocket, type Libc } from './libc';

// From the Linux headers.
const AF_NETLINK = 16;
const SOCK_RAW = 3;
const SOL_NETLINK = 270;
const NETLINK_LISTEN_ALL_NSID = 8;
/** RTMGRP_LINK, _NEIGH, _IPV4_IFADDR, _IPV4_ROUTE, _IPV6_IFADDR and _IPV6_ROUTE. */
const groups = 0x1 | 0x4 | 0x10 | 0x40 | 0x100 | 0x400;

interface Watched {
  readonly socket: number;
  /** Identifies the namespace, whose file may be deleted or replaced. */
  readonly inode: number;
}

export class NetlinkWatch implements ChangeWatch {
  readonly #watched = new Map<string, Watched>();
  #libc: Libc | undefined;

  constructor(private readonly pathOf: (netns: string) => string) {}

  /** Until this has succeeded, everything counts as changed. Never rejects. */
  async start(): Promise<void> {
    this.#libc = await loadLibc().catch(() => undefined);
  }

  stop(): void {
    this.#libc = undefined;
    for (const netns of this.#watched.keys()) this.release(netns);
  }

  hasChanged(namespaces: ReadonlySet<string>): boolean {
    const libc = this.#libc;
    if (libc === undefined) return true;
    for (const netns of this.#watched.keys()) if (!namespaces.has(netns)) this.release(netns);
    const changed = [...namespaces].filter((netns) => !this.#isQuiet(libc, netns));
    for (const netns of changed) this.#watchFromNow(libc, netns);
    return changed.length > 0;
  }

  release(netns: string): void {
    const watched = this.#watched.get(netns);
    if (watched !== undefined) closeSync(watched.socket);
    this.#watched.delete(netns);
  }

  #isQuiet(libc: Libc, netns: string): boolean {
    const watched = this.#watched.get(netns);
    if (watched === undefined) return false;
    const file = statSync(this.pathOf(netns), { throwIfNoEntry: false });
    if (file?.ino !== watched.inode) return false;
    return libc.recv(watched.socket, null, 0, 0) < 0 && libc.errno() === constants.errno.EAGAIN;
  }

  /** A new socket costs less than reading thousands of messages from the old one. */
  #watchFromNow(libc: Libc, netns: string): void {
    this.release(netns);
    try {
      const path = this.pathOf(netns);
      const { ino: inode } = statSync(path);
      inNamespace(libc, path, () => {
        const socket = openSocket(libc, AF_NETLINK, SOCK_RAW);
        this.#watched.set(netns, { socket, inode });
        // Includes the sandboxes at the other ends of the veths. A socket in a sandbox would keep it alive after its container.
        enableOption(libc, socket, SOL_NETLINK, NETLINK_LISTEN_ALL_NSID);
        const address = netlinkAddress();
        check(libc, 'bind', libc.bind(socket, address, address.length));
      });
    } catch {
      // The namespace is missing or may not be watched, so it counts as changed every time.
      this.release(netns);
    }
  }
}

/** `sockaddr_nl`, in host byte order. */
function netlinkAddress(): Buffer {
  const { buffer } = Uint32Array.of(0, 0, groups);
  new Uint16Array(buffer)[0] = AF_NETLINK;
  return Buffer.from(buffer);
}
