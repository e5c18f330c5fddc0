// A network namespace with a socket for its links, addresses, routes and rows. It is open only during one call, because an open file or
// socket would keep it alive after its network or container is gone.

import { closeSync, fstatSync, openSync } from 'node:fs';
import { constants } from 'node:os';
import { Attributes, numberAt, struct, u32 } from './codec';
import { check, inNamespace, inNewNamespace, ownNamespace, type Libc } from './libc';
import { getLink, parseLink, type FoundLink } from './link-messages';
import { isNamespace, userSandboxNames } from './namespace-files';
import { NETLINK, NetlinkSocket, type ListLimit } from './netlink-socket';

// From linux/rtnetlink.h and net_namespace.h.
const RTM_GETNSID = 90;
const NETNSA = { NSID: 1, FD: 3 };
// From linux/sockios.h and if.h.
const SIOCGIFINDEX = 0x8933;
const IFNAMSIZ = 16;
const ifreq = Buffer.alloc(40);

const userSandbox = new RegExp(`${userSandboxNames}$`);
/**
 * A rootless user can create millions of routes or sockets. These datagrams hold some thousands.
 */
const datagramsOfUser = 16;

/** Undefined: the namespace does not exist. */
export type Open = (netns: string) => OpenNamespace | undefined;

export class OpenNamespace {
  readonly #libc: Libc;
  readonly #limit: ListLimit | undefined;
  readonly file: number;
  readonly socket: NetlinkSocket;

  /** Undefined if there is no network namespace at this path. */
  static at(libc: Libc, path: string): OpenNamespace | undefined {
    // First, since opening another kind of file, such as a pipe, could block.
    if (!isNamespace(path)) return undefined;
    try {
      return new OpenNamespace(libc, path);
    } catch (thrown) {
      // Its process has just ended, or it is a namespace of another kind.
      if (!isNamespace(path) || (thrown as Error).message === 'setns: EINVAL') return undefined;
      throw thrown;
    }
  }

  /** Creates a namespace that ends when nothing has it open any more. */
  static unnamed(libc: Libc): OpenNamespace {
    return inNewNamespace(libc, () => new OpenNamespace(libc, ownNamespace));
  }

  constructor(libc: Libc, path: string) {
    this.#libc = libc;
    this.file = openSync(path, 'r');
    if (userSandbox.test(path))
      this.#limit = { datagrams: datagramsOfUser, inside: (open) => this.inside(open) };
    try {
      this.socket = this.openSocket(NETLINK.ROUTE);
    } catch (thrown) {
      closeSync(this.file);
      throw thrown;
    }
  }

  /** Identifies the namespace, whose file may be replaced. */
  get inode(): number {
    return fstatSync(this.file).ino;
  }

  close(): void {
    this.socket.close();
    closeSync(this.file);
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** `work` must be synchronous. */
  inside<T>(work: () => T): T {
    return inNamespace(this.#libc, this.file, work);
  }

  /** With a socket of its own, a caller may pause in the middle of a list. */
  openSocket(protocol: number): NetlinkSocket {
    return this.inside(() => new NetlinkSocket(this.#libc, protocol, this.#limit));
  }

  link(nameOrIndex: string | number): FoundLink | undefined {
    return this.socket.get(getLink(nameOrIndex), parseLink);
  }

  /** Much cheaper than `link`, whose answer has all attributes and statistics. */
  indexOf(name: string): number | undefined {
    ifreq.fill(0).write(name, 0, IFNAMSIZ);
    const result = this.#libc.ioctl(this.socket.descriptor, SIOCGIFINDEX, ifreq);
    if (result < 0 && this.#libc.errno() === constants.errno.ENODEV) return undefined;
    check(this.#libc, 'ioctl', result);
    return numberAt(ifreq, IFNAMSIZ, 4);
  }

  links(): Promise<FoundLink[]> {
    return this.socket.list(getLink(), parseLink);
  }

  /** The other end of a veth of this namespace, if `other` has it. Indexes alone don't tell: each namespace counts from 1. */
  peerOf(veth: FoundLink, other: OpenNamespace): FoundLink | undefined {
    if (veth.type !== 'veth' || !this.leadsTo(veth, other)) return undefined;
    const peer = other.link(veth.peerIndex);
    return peer?.type === 'veth' && peer.peerIndex === veth.index ? peer : undefined;
  }

  /** Whether `other` has the other end of a veth of this namespace, or the underlay of a VXLAN device. */
  leadsTo(link: FoundLink, other: OpenNamespace): boolean {
    return link.peerNamespaceId === (other.inode === this.inode ? undefined : this.#idOf(other));
  }

  #idOf(other: OpenNamespace): number | undefined {
    const request = { type: RTM_GETNSID, buffers: [struct([4, 0]), u32(NETNSA.FD, other.file)] };
    return this.socket.get(request, (body) => new Attributes(body, 4).number(NETNSA.NSID));
  }
}
