// The agent's sockets in the tunnel namespace: for gossip with the hosts of other sites, and for the pings that test direct paths. Gossip
// knows a host by the address that it advertises; only this file knows its address in the tunnel.

import { statSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Logger } from '@skein/messaging';
import { inNamespace, loadLibc, type Libc } from '@skein/netlink';
import { tunnelAddress, type TunnelPeer } from '@skein/share';
import { outerDevice, type TunnelPlan } from '@skein/dataplane';
import {
  bindSocketsWith,
  clientSocket,
  closeSockets,
  sendByDevice,
  type BoundSockets,
} from '@skein/resolver';
import { parseAddress } from './swim-udp/socket-address';
import type { Detour } from './swim-udp/swim-udp';

export interface TunnelSocketsOptions {
  /** Path of the tunnel namespace. */
  readonly netns: string;
  readonly port: { readonly current: number };
  readonly logger: Logger;
}

interface Place {
  /** Absent: the tunnel to this host does not exist yet. */
  readonly address: string | undefined;
  readonly port: number;
}

const anyAddress = '0.0.0.0';
/** Nothing listens there, so the other kernel answers. */
const discardPort = 9;

export class TunnelSockets implements Detour {
  #libc: Libc | undefined;
  #on: Parameters<Detour['listen']>[0] | undefined;
  #open:
    | { readonly inode: number; readonly port: number; readonly sockets: BoundSockets }
    | undefined;
  /** By advertised address. */
  #places = new Map<string, Place>();
  /** Advertised addresses, by address in the tunnel. */
  #senders = new Map<string, string>();
  #lastFault = '';

  constructor(private readonly options: TunnelSocketsOptions) {}

  listen(on: Parameters<Detour['listen']>[0]): void {
    this.#on = on;
  }

  /** To be called regularly while there are peers of other sites, since the namespace may have been replaced. Never rejects. */
  async follow(peers: readonly TunnelPeer[], plan: TunnelPlan | undefined): Promise<void> {
    const sendKeys = new Map(plan?.peers.map(({ host, send }) => [host, send.peerKey]));
    this.#places = new Map();
    this.#senders = new Map();
    for (const { id, gossip, keys } of peers) {
      const port = parseAddress(gossip ?? '')?.port;
      if (gossip === undefined || port === undefined) continue;
      const key = sendKeys.get(id);
      this.#places.set(gossip, { address: key && tunnelAddress(key), port });
      for (const { publicKey } of keys) this.#senders.set(tunnelAddress(publicKey), gossip);
    }
    if (this.#places.size === 0) return this.close();
    this.#libc ??= await loadLibc().catch(() => undefined);
    this.#try((libc) => this.#bind(libc));
  }

  /** By the direct path of each pair of keys, also while the frames go through the relay. */
  ping({ keys, peers }: TunnelPlan): void {
    const addresses = peers
      .flatMap((peer) => (peer.isIndirect ? peer.keys : []))
      .map(({ publicKey }) => tunnelAddress(publicKey));
    for (const { publicKey, slot } of this.#open === undefined ? [] : keys) {
      const from = { device: outerDevice(slot), source: tunnelAddress(publicKey) };
      this.#inTunnel((libc) => sendByDevice(libc, from, addresses, discardPort));
    }
  }

  send(to: string, packet: Uint8Array): boolean {
    const place = this.#places.get(to);
    const socket = this.#open?.sockets.datagrams[0];
    if (place?.address !== undefined)
      socket?.send(packet, place.port, place.address, () => undefined);
    return place !== undefined;
  }

  connect(to: string): Socket | undefined {
    const place = this.#places.get(to);
    if (place === undefined) return undefined;
    const { address, port } = place;
    const fd =
      address &&
      this.#inTunnel((libc) => clientSocket(libc, 'stream', anyAddress, { address, port }));
    if (typeof fd === 'number') return new Socket({ fd, allowHalfOpen: true });
    return new Socket().destroy(Object.assign(new Error('no tunnel'), { code: 'ENETUNREACH' }));
  }

  close(): void {
    if (this.#open !== undefined) closeSockets(this.#open.sockets);
    this.#open = undefined;
  }

  #bind(libc: Libc): void {
    const { netns } = this.options;
    const port = this.options.port.current;
    const inode = statSync(netns, { throwIfNoEntry: false })?.ino;
    if (inode === this.#open?.inode && port === this.#open?.port) return;
    this.close();
    if (inode === undefined) return;
    const sockets = bindSocketsWith(libc, { netns, addresses: [anyAddress], port });
    this.#open = { inode, port, sockets };
    for (const socket of sockets.datagrams) {
      socket.on('error', () => this.close());
      socket.on('message', (packet, { address }) => {
        const from = this.#senders.get(address);
        if (from !== undefined) this.#on?.packet(packet, from);
      });
    }
    for (const server of sockets.streams) {
      server.on('error', () => this.close());
      server.on('connection', (socket) => this.#on?.stream(socket));
    }
  }

  #inTunnel<Result>(work: (libc: Libc) => Result): Result | undefined {
    return this.#try((libc) => inNamespace(libc, this.options.netns, () => work(libc)));
  }

  /** Failures are usual while the tunnel is being made or repaired. */
  #try<Result>(work: (libc: Libc) => Result): Result | undefined {
    try {
      return this.#libc && work(this.#libc);
    } catch (thrown) {
      const fault = String(thrown);
      if (fault !== this.#lastFault)
        this.options.logger.info({ fault }, 'failed to use the tunnel');
      this.#lastFault = fault;
      return undefined;
    }
  }
}
