// Programs the kernel, and tells this host's containers the MAC of each address that becomes reachable (P6). They would otherwise send to a
// previous MAC until their neighbor entries expire, or lose packets while they wait for the answer to a request that came too early.
// Each host announces to its own containers, since broadcasts stay on their host.

import { close } from 'node:fs';
import { setImmediate as nextIteration } from 'node:timers/promises';
import type { Logger } from '@skein/messaging';
import type { Change, KernelFault } from '@skein/kernel';
import { bridgeName } from '@skein/dataplane';
import { check, inNamespace, loadLibc, NetlinkKernel, openSocket, type Libc } from '@skein/netlink';
import { announcementPacket, type Packet } from './announcement-packet';
import { announcementsOf, createsBridge, type Announcement } from './announcements';

// From the Linux headers.
const AF_PACKET = 17;
const SOCK_DGRAM = 2;

/** A burst of attaches shares a socket. It is closed soon, since it keeps its namespace alive. */
const socketLifeMs = 1_000;
/** Sending blocks the agent until every container has its copy. */
const packetsPerIteration = 64;

interface BridgeSocket {
  readonly socket: number;
  readonly bridgeIndex: number;
  readonly timer: NodeJS.Timeout;
}

export class AnnouncingKernel extends NetlinkKernel {
  readonly #sockets = new Map<string, BridgeSocket>();

  constructor(
    settings: ConstructorParameters<typeof NetlinkKernel>[0],
    private readonly logger: Logger,
  ) {
    super(settings);
  }

  /** Announces first: an agent that is killed in between does both again, and a new container does not hear of its own address. */
  override async apply(changes: readonly Change[]): Promise<KernelFault[]> {
    await this.#announce(announcementsOf(changes));
    for (const change of changes) {
      const { kind, netns } = change.object;
      if (kind === 'namespace' || createsBridge(change)) await this.#close(netns);
    }
    return super.apply(changes);
  }

  /** Never rejects: without an announcement, containers only find the MAC later. */
  async #announce(announcements: readonly Announcement[]): Promise<void> {
    const failed = new Set<string>();
    for (const [at, { netns, address, mac }] of announcements.entries()) {
      if (failed.has(netns)) continue;
      try {
        this.#send(await loadLibc(), netns, announcementPacket(address, mac));
      } catch (thrown) {
        failed.add(netns);
        const facts = { netns, address, fault: String(thrown) };
        this.logger.failed('announce the MAC of an address', facts);
      }
      if ((at + 1) % packetsPerIteration === 0) await nextIteration();
    }
  }

  #send(libc: Libc, netns: string, packet: Packet): void {
    const { socket, bridgeIndex } = this.#sockets.get(netns) ?? this.#open(libc, netns);
    const { payload } = packet;
    const to = linkAddress(bridgeIndex, packet);
    check(libc, 'sendto', libc.sendto(socket, payload, payload.length, 0, to, to.length));
  }

  #open(libc: Libc, netns: string): BridgeSocket {
    const opened = inNamespace(libc, this.pathOf(netns), () => ({
      socket: openSocket(libc, AF_PACKET, SOCK_DGRAM),
      bridgeIndex: libc.if_nametoindex(bridgeName),
      timer: setTimeout(() => void this.#close(netns), socketLifeMs).unref(),
    }));
    this.#sockets.set(netns, opened);
    return opened;
  }

  /** In another thread, since the kernel takes milliseconds to close a packet socket. */
  async #close(netns: string): Promise<void> {
    const opened = this.#sockets.get(netns);
    if (opened === undefined) return;
    this.#sockets.delete(netns);
    clearTimeout(opened.timer);
    await new Promise((resolve) => close(opened.socket, resolve));
  }
}

/** `sockaddr_ll`: the protocol in network byte order, family and index in host byte order. */
function linkAddress(interfaceIndex: number, { etherType, destination }: Packet): Buffer {
  const { buffer } = Int32Array.of(0, interfaceIndex, 0, 0, 0);
  new Uint16Array(buffer)[0] = AF_PACKET;
  const bytes = Buffer.from(buffer);
  bytes.writeUInt16BE(etherType, 2);
  bytes.writeUInt8(destination.length, 11);
  bytes.set(destination, 12);
  return bytes;
}
