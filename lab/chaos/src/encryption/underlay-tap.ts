// A packet socket in the test cluster's own network namespace, whose bridge is the underlay. It sees every frame between hosts, and can
// give a host a clear VXLAN frame that seems to come from another.

import { address, addressBytes } from '@skein/ip';
import { check, openSocket, type Libc } from '@skein/netlink';

// From the Linux headers.
const AF_PACKET = 17;
const SOCK_RAW = 3;
const SOL_SOCKET = 1;
const SOL_PACKET = 263;
const PACKET_STATISTICS = 6;
/** SO_RCVBUF, and SO_RCVBUFFORCE, which only root may set. */
const bufferOptions = [8, 33];
/** ETH_P_ALL, in network byte order. */
const allProtocols = new Uint16Array(Uint8Array.of(0, 3).buffer)[0] as number;

const bufferBytes = 64 << 20;
const vxlanPort = 4_789;

/** Two hosts, and a container on each. */
export interface Forgery {
  /** The port of the underlay's bridge that leads to `to`. */
  readonly port: string;
  readonly vni: number;
  readonly from: ForgedEnd;
  readonly to: ForgedEnd;
}

interface ForgedEnd {
  readonly host: Station;
  readonly container: Station;
}

export interface Station {
  readonly mac: string;
  /** IPv4. */
  readonly address: string;
}

export class UnderlayTap {
  readonly #socket: number;
  /** Larger than a frame with BIG TCP. */
  readonly #frame = Buffer.alloc(256 << 10);

  constructor(private readonly libc: Libc) {
    this.#socket = openSocket(libc, AF_PACKET, SOCK_RAW, allProtocols);
    for (const option of bufferOptions)
      libc.setsockopt(this.#socket, SOL_SOCKET, option, numbers(bufferBytes), 4);
  }

  /** Those that have arrived since the last call. Each is valid until the next one is taken. */
  *frames(): Generator<Buffer> {
    for (;;) {
      const size = this.libc.recv(this.#socket, this.#frame, this.#frame.length, 0);
      if (size < 0) return;
      yield this.#frame.subarray(0, size);
    }
  }

  /** The number of frames since the last call for which the socket had no room. */
  takeMissed(): number {
    const counts = numbers(0, 0);
    const result = this.libc.getsockopt(
      this.#socket,
      SOL_PACKET,
      PACKET_STATISTICS,
      counts,
      numbers(8),
    );
    check(this.libc, 'getsockopt', result);
    return new Uint32Array(counts.buffer)[1] as number;
  }

  forge({ port, vni, from, to }: Forgery, udpPort: number, text: string): void {
    const header = Buffer.of(8, 0, 0, 0, vni >> 16, vni >> 8, vni, 0);
    const inner = udpFrame(from.container, to.container, udpPort, Buffer.from(text));
    const frame = udpFrame(from.host, to.host, vxlanPort, Buffer.concat([header, inner]));
    // `sockaddr_ll`: family, protocol and the index of the device.
    const device = numbers(0, this.libc.if_nametoindex(port), 0, 0, 0);
    new Uint16Array(device.buffer)[0] = AF_PACKET;
    const result = this.libc.sendto(this.#socket, frame, frame.length, 0, device, device.length);
    check(this.libc, 'sendto', result);
  }
}

const numbers = (...values: number[]): Buffer => Buffer.from(Uint32Array.from(values).buffer);

/** Ethernet, IPv4, and UDP without a checksum. */
function udpFrame(from: Station, to: Station, port: number, payload: Buffer): Buffer {
  const [ip, udp] = [Buffer.alloc(20), Buffer.alloc(8)];
  ip.set([0x45, 0, 0, 0, 0, 0, 0, 0, 64, 17]);
  ip.writeUInt16BE(ip.length + udp.length + payload.length, 2);
  ip.set([...addressBytes(address(from.address)), ...addressBytes(address(to.address))], 12);
  let sum = 0;
  for (let at = 0; at < ip.length; at += 2) sum += ip.readUInt16BE(at);
  ip.writeUInt16BE(0xffff - (sum % 0xffff), 10);
  [port, port, udp.length + payload.length].forEach((value, at) =>
    udp.writeUInt16BE(value, at * 2),
  );
  const ethernet = Buffer.from(`${to.mac}${from.mac}0800`.replaceAll(':', ''), 'hex');
  return Buffer.concat([ethernet, ip, udp, payload]);
}
