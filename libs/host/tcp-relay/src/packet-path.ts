// The packets between this host's WireGuard and one key of a manager. WireGuard sends them to a
// port of this process, as if that were the manager.
//
// Now and then, a packet also goes to the manager by UDP. WireGuard there takes the copy that comes
// first, and answers where it came from. So an answer by UDP shows that UDP works again.

import { createSocket, type Socket } from 'node:dgram';
import { setTimeout as delay } from 'node:timers/promises';
import { once } from 'node:events';
import { loopback, loopbackSocket, PacketStream } from './packet-stream';
import type { RelayAccess } from './protocol';
import { openRelay, type Reachable } from './relay-client';

export interface WantedPath {
  readonly publicKey: string;
  readonly slot: 0 | 1;
  readonly manager: Reachable;
  /** `address:port` of the key, by UDP. */
  readonly endpoints: readonly string[];
  /** Whether the agent would send there by itself once UDP works. */
  readonly mayReturn: boolean;
}

export interface PathSettings extends WantedPath {
  readonly access: RelayAccess;
  /** Those of this host's keys. Packets from other ports are dropped. */
  readonly ownPorts: readonly number[];
}

export interface PathState {
  readonly publicKey: string;
  /** Where WireGuard must send. */
  readonly endpoint: string;
  /** The endpoint that has answered by UDP, to which the agent must now turn. */
  readonly returnTo?: string | undefined;
}

const tryUdpEveryMs = 5_000;
/** Two pings of the agent are lost. */
const udpSilenceMs = 5_000;
/**
 * WireGuard follows the packets that it gets. So it gets none from here while the agent turns it.
 */
const handOverMs = 2_000;
const reconnectMs = { from: 250, to: 4_000 };

export class PacketPath {
  /** By the port of this host's key. The manager must see each key at an endpoint of its own. */
  readonly #flows = new Map<number, Flow>();
  #mutedUntil = 0;
  #isClosed = false;

  static async open(settings: PathSettings): Promise<PacketPath> {
    return new PacketPath(await loopbackSocket(), settings);
  }

  private constructor(
    private readonly socket: Socket,
    private settings: PathSettings,
  ) {
    socket.on('message', (packet, { port }) => this.#flows.get(port)?.send(packet));
  }

  /** Takes the newest settings, and returns the state. */
  follow(settings: PathSettings): PathState {
    this.settings = settings;
    const { publicKey, ownPorts, mayReturn } = settings;
    for (const [port, flow] of this.#flows) {
      if (ownPorts.includes(port)) continue;
      flow.close();
      this.#flows.delete(port);
    }
    for (const port of ownPorts.filter((own) => !this.#flows.has(own))) {
      const deliver = (packet: Buffer): void => this.#deliver(packet, port);
      this.#flows.set(port, new Flow(() => this.settings, deliver));
    }
    const answering = this.#flows.values().find((flow) => flow.udpEndpoint !== undefined);
    const returnTo = mayReturn ? answering?.udpEndpoint : undefined;
    if (returnTo !== undefined) this.#mutedUntil = performance.now() + handOverMs;
    return { publicKey, endpoint: `${loopback}:${this.socket.address().port}`, returnTo };
  }

  close(): void {
    this.#isClosed = true;
    for (const flow of this.#flows.values()) flow.close();
    this.socket.close();
  }

  #deliver(packet: Buffer, port: number): void {
    if (this.#isClosed || performance.now() < this.#mutedUntil) return;
    this.socket.send(packet, port, loopback);
  }
}

class Flow {
  readonly #end = new AbortController();
  readonly #udpSockets = new Map<'udp4' | 'udp6', Socket>();
  #packets: PacketStream | undefined;
  /** Usually a handshake, which WireGuard would repeat only after five seconds. */
  #waiting: Buffer | undefined;
  #triedAt = -Infinity;
  #answer: { readonly endpoint: string; readonly at: number } | undefined;

  constructor(
    private readonly settings: () => PathSettings,
    private readonly deliver: (packet: Buffer) => void,
  ) {
    void this.#keepConnected();
  }

  get udpEndpoint(): string | undefined {
    const { endpoint, at = -Infinity } = this.#answer ?? {};
    return performance.now() - at < udpSilenceMs ? endpoint : undefined;
  }

  send(packet: Buffer): void {
    const { udpEndpoint } = this;
    if (udpEndpoint !== undefined) return this.#sendByUdp(packet, udpEndpoint);
    if (this.#packets === undefined || performance.now() - this.#triedAt >= tryUdpEveryMs) {
      this.#triedAt = performance.now();
      for (const endpoint of this.settings().endpoints) this.#sendByUdp(packet, endpoint);
    }
    if (this.#packets === undefined) this.#waiting = packet;
    else this.#packets.send(packet);
  }

  close(): void {
    this.#end.abort();
    for (const socket of this.#udpSockets.values()) socket.close();
  }

  #sendByUdp(packet: Buffer, endpoint: string): void {
    const [, address = '', port] = /^\[?(.*?)\]?:(\d+)$/.exec(endpoint) ?? [];
    const type = address.includes(':') ? 'udp6' : 'udp4';
    const socket = this.#udpSockets.getOrInsertComputed(type, () =>
      createSocket(type, (answer, from) => this.#answered(answer, from)).on(
        'error',
        () => undefined,
      ),
    );
    socket.send(packet, Number(port), address);
  }

  #answered(packet: Buffer, { address, port }: { address: string; port: number }): void {
    const endpoint = `${address.includes(':') ? `[${address}]` : address}:${port}`;
    if (!this.settings().endpoints.includes(endpoint)) return;
    this.#answer = { endpoint, at: performance.now() };
    this.deliver(packet);
  }

  async #keepConnected(): Promise<void> {
    const { signal } = this.#end;
    let pauseMs: number = reconnectMs.from;
    while (!signal.aborted) {
      const { manager, slot, access } = this.settings();
      const relay = await openRelay(manager, `tunnel-${slot}`, access, signal).catch(() => null);
      if (relay !== null) {
        pauseMs = reconnectMs.from;
        this.#packets = new PacketStream(relay.stream, this.deliver);
        if (this.#waiting !== undefined) this.#packets.send(this.#waiting);
        await once(relay.stream, 'close').catch(() => undefined);
        this.#packets = this.#waiting = undefined;
      }
      await delay(pauseMs, undefined, { signal }).catch(() => undefined);
      pauseMs = Math.min(2 * pauseMs, reconnectMs.to);
    }
  }
}
