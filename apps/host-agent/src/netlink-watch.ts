// Tells whether anything has changed in the namespaces of networks, or in the host's firewall. The kernel announces changes of links,
// addresses, routes, neighbors, forwarding entries and nftables on netlink sockets. The messages are not parsed: it only matters that
// there are some.

import { closeSync, statSync } from 'node:fs';
import { constants } from 'node:os';
import type { ChangeWatch } from '@skein/agent';
import { check, enableOption, inNamespace, loadLibc, openSocket, type Libc } from './libc';

// From the Linux headers.
const AF_NETLINK = 16;
const SOCK_RAW = 3;
const SOL_NETLINK = 270;
const NETLINK_LISTEN_ALL_NSID = 8;

interface Topic {
  readonly protocol: number;
  readonly groups: number;
  /** Includes the sandboxes at the other ends of the veths. A socket in a sandbox would keep it alive after its container. */
  readonly includesPeers: boolean;
}

/** NETLINK_ROUTE with RTMGRP_LINK, _NEIGH, _IPV4_IFADDR, _IPV4_ROUTE, _IPV6_IFADDR and _IPV6_ROUTE. */
const devices: Topic = {
  protocol: 0,
  groups: 0x1 | 0x4 | 0x10 | 0x40 | 0x100 | 0x400,
  includesPeers: true,
};
/** NETLINK_NETFILTER with NFNLGRP_NFTABLES. */
const firewall: Topic = { protocol: 12, groups: 0x40, includesPeers: false };

const hostPath = '/proc/self/ns/net';
/** More than a socket's usual buffer holds. Ends the reading if changes arrive faster than they are read. */
const maxMessagesPerRead = 1_000;

interface Watched {
  readonly sockets: readonly number[];
  /** Identifies the namespace, whose file may be deleted or replaced. */
  readonly inode: number;
}

export class NetlinkWatch implements ChangeWatch {
  /** By path of the namespace. */
  readonly #watched = new Map<string, Watched>();
  #libc: Libc | undefined;

  constructor(private readonly pathOf: (netns: string) => string) {}

  /** Until this has succeeded, everything counts as changed. Never rejects. */
  async start(): Promise<void> {
    this.#libc = await loadLibc().catch(() => undefined);
  }

  stop(): void {
    this.#libc = undefined;
    for (const path of this.#watched.keys()) this.#close(path);
  }

  hasChanged(namespaces: ReadonlySet<string>): boolean {
    const libc = this.#libc;
    if (libc === undefined) return true;
    const paths = new Set([hostPath, ...[...namespaces].map((netns) => this.pathOf(netns))]);
    for (const path of this.#watched.keys()) if (!paths.has(path)) this.#close(path);
    return [...paths].map((path) => this.#takeChanges(libc, path)).includes(true);
  }

  release(netns: string): void {
    this.#close(this.pathOf(netns));
  }

  #close(path: string): void {
    for (const socket of this.#watched.get(path)?.sockets ?? []) closeSync(socket);
    this.#watched.delete(path);
  }

  #takeChanges(libc: Libc, path: string): boolean {
    const watched = this.#watched.get(path);
    const inode = statSync(path, { throwIfNoEntry: false })?.ino;
    if (watched !== undefined && watched.inode === inode) {
      return watched.sockets.map((socket) => takeMessages(libc, socket)).includes(true);
    }
    this.#close(path);
    if (inode !== undefined) this.#open(libc, path, inode);
    return true;
  }

  #open(libc: Libc, path: string, inode: number): void {
    const sockets: number[] = [];
    this.#watched.set(path, { sockets, inode });
    const topics = path === hostPath ? [firewall] : [firewall, devices];
    try {
      inNamespace(libc, path, () => {
        for (const { protocol, groups, includesPeers } of topics) {
          const socket = openSocket(libc, AF_NETLINK, SOCK_RAW, protocol);
          sockets.push(socket);
          if (includesPeers) enableOption(libc, socket, SOL_NETLINK, NETLINK_LISTEN_ALL_NSID);
          const address = netlinkAddress(groups);
          check(libc, 'bind', libc.bind(socket, address, address.length));
        }
      });
    } catch {
      // The namespace may not be watched, so it counts as changed every time.
      this.#close(path);
    }
  }
}

/** Empties the socket. Returns whether it had messages, or has lost some because it was full. */
function takeMessages(libc: Libc, socket: number): boolean {
  for (let taken = 0; taken < maxMessagesPerRead; taken += 1) {
    const isEmpty = libc.recv(socket, null, 0, 0) < 0 && libc.errno() === constants.errno.EAGAIN;
    if (isEmpty) return taken > 0;
  }
  return true;
}

/** `sockaddr_nl`, in host byte order. */
function netlinkAddress(groups: number): Buffer {
  const { buffer } = Uint32Array.of(0, 0, groups);
  new Uint16Array(buffer)[0] = AF_NETLINK;
  return Buffer.from(buffer);
}
