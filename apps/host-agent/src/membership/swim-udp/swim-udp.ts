// Runs the SWIM core on real sockets and a monotonic clock: passes packets in, carries out the effects, and sleeps
// until the next deadline.

import { performance } from 'node:perf_hooks';
import { randomInt } from 'node:crypto';
import type { Socket } from 'node:net';
import {
  Swim,
  decodeSwimFrame,
  encodeSwimFrame,
  frameKinds,
  seededRandom,
  type FrameFault,
  type Member,
  type Reach,
  type SwimConfig,
  type SwimEvent,
  type SwimFrameDecoded,
  type SwimInput,
  type SwimMessage,
  type SwimSend,
} from '@skein/swim';
import { GossipKeyring } from './gossip-keyring';
import { DatagramTransport } from './datagram-transport';
import { formatAddress, parseAddress, type SocketAddress } from './socket-address';
import { StreamTransport } from './stream-transport';

/** Carries the frames of members that this one does not reach directly. Addresses are those that the members advertise. */
export interface Detour {
  /** False: the member is reached directly. */
  send(to: string, packet: Uint8Array): boolean;
  /** Undefined: the member is reached directly. */
  connect(to: string): Socket | undefined;
  listen(on: {
    readonly packet: (packet: Uint8Array, from: string) => void;
    readonly stream: (socket: Socket) => void;
  }): void;
}

export interface SwimUdpOptions {
  /** Unique in the cluster. Skein uses the host's id. */
  readonly name: string;
  /** UDP and TCP use the same port. 0 lets the system choose one. */
  readonly bind: SocketAddress;
  /** The `ip:port` at which others reach this member. Default: the bound address. */
  readonly advertise?: string;
  readonly bootId: string;
  readonly config: SwimConfig;
  /** Members to contact at the start, and again while no other member is alive. */
  readonly join?: readonly string[];
  /**
   * Keys of 16, 24 or 32 bytes shared by all members. The first (primary) encrypts, any key decrypts. With keys,
   * unencrypted frames are refused. `setKeys` changes them on a running cluster.
   */
  readonly keys?: readonly Uint8Array[];
  readonly detour?: Detour | undefined;
}

/** A member, with the results of this member's own probes. */
export interface Peer extends Member {
  readonly reach: Reach;
}

/** Counts since start. */
export interface SwimUdpStats {
  packetsOut: number;
  /** Refused frames by reason. */
  refused: Partial<Record<Refusal, number>>;
}

/** Why a frame was refused: malformed, not encrypted, or encrypted with an unknown key. */
export type Refusal = FrameFault | 'plaintext' | 'unknownKey';

export type SwimListener = (event: SwimEvent) => void;

const portTries = 20;

export class SwimUdp {
  readonly #swim: Swim;
  readonly #detour: Detour | undefined;
  readonly #listeners = new Set<SwimListener>();
  readonly #stats: SwimUdpStats = { packetsOut: 0, refused: {} };
  #keyring: GossipKeyring | null = null;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;

  /** Binds both sockets, starts the member and contacts the seeds. Rejects if the port is in use. */
  static async start(options: SwimUdpOptions): Promise<SwimUdp> {
    const { host } = options.bind;
    for (let tries = 1; ; tries += 1) {
      let member: SwimUdp | null = null;
      // Frames that arrive before the member runs are lost, like any packet.
      const receiver = (via: 'datagram' | 'stream') => (frame: Uint8Array, from: string) =>
        member === null ? null : member.#receive(frame, from, via);
      const datagrams = new DatagramTransport(receiver('datagram'), host);
      const streams = new StreamTransport(receiver('stream'));
      try {
        const bound = { host, port: await streams.listen(options.bind) };
        await datagrams.bind(bound);
        member = new SwimUdp(options, bound, datagrams, streams);
        member.#step({ kind: 'start', now: performance.now() });
        if (options.join !== undefined) member.join(options.join);
        return member;
      } catch (cause) {
        await Promise.all([datagrams.close(), streams.close()]);
        const isTaken = (cause as NodeJS.ErrnoException).code === 'EADDRINUSE';
        // A port that is free for TCP may be in use for UDP. If the system chose the port, try another one.
        if (!isTaken || options.bind.port !== 0 || tries >= portTries) throw cause;
      }
    }
  }

  private constructor(
    options: SwimUdpOptions,
    bound: SocketAddress,
    private readonly datagrams: DatagramTransport,
    private readonly streams: StreamTransport,
  ) {
    const { name, bootId, config, keys = [] } = options;
    this.setKeys(keys);
    const address = options.advertise ?? formatAddress(bound);
    const random = seededRandom(randomInt(2 ** 32));
    const self = { name, address, meta: { bootId, tags: {} } };
    this.#swim = new Swim(config, self, random);
    this.#detour = options.detour;
    this.#detour?.listen({
      packet: (packet, from) => void this.#receive(packet, from, 'datagram'),
      stream: (socket) => this.streams.serve(socket),
    });
  }

  get self(): Member {
    return this.#swim.self;
  }

  /** 0 is healthy. Each point lengthens the probe interval by its base value. */
  get localHealth(): number {
    return this.#swim.localHealth;
  }

  /** All known members, including this one and those that are dead or have left. */
  members(): readonly Peer[] {
    return this.#swim
      .members()
      .map((member) => ({ ...member, reach: this.#swim.reach(member.name) }));
  }

  /**
   * From now on the first of `keys` encrypts and any of them decrypts. None: no encryption. To change the key of a
   * running cluster, add the new key after the old one on every member, then put the new one first, then remove the
   * old one. Members understand each other all the time. Throws RangeError for keys of another length.
   */
  setKeys(keys: readonly Uint8Array[]): void {
    this.#keyring = keys.length === 0 ? null : new GossipKeyring(keys);
  }

  stats(): Readonly<SwimUdpStats> {
    return structuredClone(this.#stats);
  }

  /** Returns a function that removes the listener. */
  onEvent(listener: SwimListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Requests the member tables of `ip:port` addresses. Throws RangeError for anything else. */
  join(addresses: readonly string[]): void {
    for (const address of addresses) {
      if (parseAddress(address) === null) throw new RangeError(`'${address}' is not ip:port`);
    }
    this.#step({ kind: 'join', now: performance.now(), addresses });
  }

  updateTags(tags: Readonly<Record<string, string>>): void {
    this.#step({ kind: 'updateTags', now: performance.now(), tags });
  }

  /** Closes everything at once. The others must detect it. */
  async stop(): Promise<void> {
    if (this.#isStopped) return;
    this.#isStopped = true;
    clearTimeout(this.#timer);
    this.#listeners.clear();
    await Promise.all([this.datagrams.close(), this.streams.close()]);
  }

  /** Returns the reply for the stream on which the frame arrived, if there is one. */
  #receive(frame: Uint8Array, from: string, via: 'datagram' | 'stream'): Uint8Array | null {
    const decoded = this.#open(frame);
    if (!decoded.ok) {
      this.#stats.refused[decoded.code] = (this.#stats.refused[decoded.code] ?? 0) + 1;
      return null;
    }
    const { messages } = decoded;
    return this.#step({ kind: 'receive', now: performance.now(), from, via, messages });
  }

  #open(frame: Uint8Array): SwimFrameDecoded | { readonly ok: false; readonly code: Refusal } {
    if (this.#keyring !== null && frame[0] === frameKinds.encrypted) {
      const opened = this.#keyring.open(frame);
      return opened === null ? { ok: false, code: 'unknownKey' } : decodeSwimFrame(opened);
    }
    const decoded = decodeSwimFrame(frame);
    const isAccepted = this.#keyring === null;
    return decoded.ok && !isAccepted ? { ok: false, code: 'plaintext' } : decoded;
  }

  #step(input: SwimInput): Uint8Array | null {
    if (this.#isStopped) return null;
    const effects = this.#swim.step(input);
    const replies = effects.send.filter((send) => send.via === 'reply');
    for (const send of effects.send) if (send.via !== 'reply') this.#send(send);
    this.#sleepUntil(effects.wakeAtMs);
    for (const event of effects.events) for (const listener of this.#listeners) listener(event);
    if (replies.length === 0) return null;
    return this.#seal(replies.flatMap((reply) => reply.messages));
  }

  #send(send: SwimSend): void {
    const to = parseAddress(send.to);
    if (to === null) return;
    const frame = this.#seal(send.messages);
    if (send.via !== 'datagram') this.streams.send(to, frame, () => this.#detour?.connect(send.to));
    else if (this.#detour?.send(send.to, frame) !== true) this.datagrams.send(to, frame);
  }

  #seal(messages: readonly SwimMessage[]): Uint8Array {
    const plain = encodeSwimFrame(messages);
    const frame = this.#keyring?.seal(plain) ?? plain;
    this.#stats.packetsOut += 1;
    return frame;
  }

  #sleepUntil(wakeAtMs: number): void {
    clearTimeout(this.#timer);
    if (this.#isStopped || wakeAtMs === Infinity) return;
    const sleepMs = Math.ceil(Math.max(0, wakeAtMs - performance.now()));
    this.#timer = setTimeout(() => this.#step({ kind: 'tick', now: performance.now() }), sleepMs);
  }
}
