// Builds and reads Ethernet frames with TCP or UDP, independently of the product.

import { createHash } from 'node:crypto';
import { address, addressBytes, addressFromBytes, formatAddress } from '@skein/ip';

export interface End {
  readonly mac: string;
  readonly address: string;
  readonly port: number;
}

export interface Packet {
  readonly from: End;
  readonly to: End;
  readonly protocol: number;
  readonly ttl: number;
  readonly tos: number;
  readonly flags: number;
  readonly sequence: number;
  readonly acknowledged: number;
  /** The option of a TCP SYN. */
  readonly segmentSize?: number | undefined;
  readonly payload: Buffer;
}

export const protocols = { tcp: 6, udp: 17 };
export const tcpFlags = { FIN: 1, SYN: 2, RST: 4, ACK: 0x10 };
const etherTypes = { ipv4: 0x0800, ipv6: 0x86dd };
/** The errors of IPv4 and IPv6 that a timer sends, some seconds after the packet. */
const noNeighbor = ['0301', '0103'];
const dontFragment = 0x4000;

const short = (value: number): Buffer => Buffer.of(value >> 8, value);
const long = (value: number): Buffer => Buffer.concat([short(value >>> 16), short(value)]);
const macBytes = (mac: string): Buffer => Buffer.from(mac.replaceAll(':', ''), 'hex');
const macText = (bytes: Buffer): string => bytes.toString('hex').replace(/..(?!$)/g, '$&:');

/** 0 for bytes that contain their right checksum. */
function checksum(...parts: Buffer[]): number {
  const bytes = Buffer.concat([...parts, Buffer.of(0)]);
  let sum = 0;
  for (let at = 0; at + 1 < bytes.length; at += 2) sum += bytes.readUInt16BE(at);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >> 16);
  return 0xffff - sum;
}

export function frameOf(packet: Packet): Buffer {
  const { from, to, protocol, ttl, tos, flags, sequence, acknowledged, payload } = packet;
  const addresses = Buffer.concat([from, to].map((end) => addressBytes(address(end.address))));
  const isTcp = protocol === protocols.tcp;
  const options = packet.segmentSize ? [Buffer.of(2, 4), short(packet.segmentSize)] : [];
  const offsetAndFlags = Buffer.of(options.length > 0 ? 0x60 : 0x50, flags);
  const rest = isTcp
    ? [long(sequence), long(acknowledged), offsetAndFlags, short(0xffff), long(0), ...options]
    : [short(8 + payload.length), short(0)];
  const segment = Buffer.concat([short(from.port), short(to.port), ...rest, payload]);
  const sum = checksum(addresses, short(protocol), short(segment.length), segment);
  segment.writeUInt16BE(sum || 0xffff, isTcp ? 16 : 6);
  const macs = [macBytes(to.mac), macBytes(from.mac)];
  if (addresses.length > 8) {
    const ip = [long(0x6000_0000 + (tos << 20)), short(segment.length), Buffer.of(protocol, ttl)];
    return Buffer.concat([...macs, short(etherTypes.ipv6), ...ip, addresses, segment]);
  }
  const sizes = [short(20 + segment.length), short(sequence), short(dontFragment)];
  const hop = [Buffer.of(ttl, protocol), short(0)];
  const ip = Buffer.concat([Buffer.of(0x45, tos), ...sizes, ...hop, addresses]);
  ip.writeUInt16BE(checksum(ip), 10);
  return Buffer.concat([...macs, short(etherTypes.ipv4), ip, segment]);
}

/** Wraps a frame as a VXLAN device would. */
export function inVxlan(frame: Buffer, vni: number, from: End, to: End): Buffer {
  const payload = Buffer.concat([long(0x0800_0000), long(vni << 8), frame]);
  const unused = { flags: 0, sequence: 0, acknowledged: 0 };
  return frameOf({ from, to, protocol: protocols.udp, ttl: 64, tos: 0, ...unused, payload });
}

export interface Arrived extends Pick<Packet, 'from' | 'to' | 'protocol'> {
  /** All else that a receiver can see of it. */
  readonly details: string;
}

/** Returns undefined for what hosts send by themselves: ARP, neighbor discovery and multicast. */
export function readFrame(frame: Buffer): Arrived | undefined {
  const type = frame.readUInt16BE(12);
  const isIpv4 = type === etherTypes.ipv4;
  if (frame.readUInt8(0) & 1 || (!isIpv4 && type !== etherTypes.ipv6)) return undefined;
  const ip = frame.subarray(14, isIpv4 ? 34 : 54);
  const segment = frame.subarray(14 + ip.length);
  const addresses = ip.subarray(isIpv4 ? 12 : 8);
  const protocol = ip.readUInt8(isIpv4 ? 9 : 6);
  const hasPorts = Object.values(protocols).includes(protocol);
  if (!hasPorts && !isIpv4 && segment.readUInt8(0) >= 128) return undefined;
  const end = (at: 0 | 1): End => {
    const size = addresses.length / 2;
    return {
      mac: macText(frame.subarray(6 - 6 * at, 12 - 6 * at)),
      address: formatAddress(addressFromBytes(addresses.subarray(at * size, (at + 1) * size))),
      port: hasPorts ? segment.readUInt16BE(2 * at) : 0,
    };
  };
  const ends = { from: end(0), to: end(1), protocol };
  const error = segment.toString('hex', 0, 2);
  if (!hasPorts)
    return error === noNeighbor[isIpv4 ? 0 : 1]
      ? undefined
      : { ...ends, details: `error ${error}` };
  const isTcp = protocol === protocols.tcp;
  // The kernel leaves the checksum of its own resets to the card.
  if (isTcp && segment.readUInt8(13) & tcpFlags.RST) return { ...ends, details: 'reset' };
  const pseudoHeader = [addresses, short(protocol), short(segment.length)];
  const isSound = checksum(...pseudoHeader, segment) === 0 && (!isIpv4 || checksum(ip) === 0);
  const payload = segment.subarray(isTcp ? 20 : 8);
  const details = [
    ip.toString('hex', 0, isIpv4 ? 10 : 8),
    segment.toString('hex', 4, isTcp ? 16 : 6),
    createHash('sha1').update(payload).digest('hex').slice(0, 8),
    isSound ? 'sound' : 'damaged',
  ];
  return { ...ends, details: details.join(' ') };
}
