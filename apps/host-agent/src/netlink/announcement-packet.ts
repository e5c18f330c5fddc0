// The packet that tells neighbors the MAC of an address: a gratuitous ARP request (RFC 5227 §2.3), or an unsolicited neighbor
// advertisement (RFC 4861 §7.2.6). Both update existing entries of a neighbor cache, and add none.

import { address, addressBytes, checksum } from '@skein/ip';

export interface Packet {
  readonly etherType: number;
  /** A MAC address. */
  readonly destination: Buffer;
  readonly payload: Buffer;
}

const hex = (text: string): Buffer => Buffer.from(text.replace(/[: ]/g, ''), 'hex');

const broadcastMac = hex('ff:ff:ff:ff:ff:ff');
const allNodesMac = hex('33:33:00:00:00:01');
const allNodes = addressBytes(address('ff02::1'));
/** Ethernet, IPv4, the lengths of their addresses, request. */
const arpHeader = hex('0001 0800 06 04 0001');
/** Version 6, 32 bytes of ICMPv6, hop limit 255. The addresses follow. */
const ipv6Header = hex('60000000 0020 3a ff');
/** Length and protocol, as the checksum covers them. */
const pseudoHeader = hex('00000020 0000003a');
/** Type, code, space for the checksum, the flag "override". */
const advertisementHeader = hex('88 00 0000 20000000');
const targetMacOption = hex('02 01');

export function announcementPacket(addressText: string, macText: string): Packet {
  const ip = addressBytes(address(addressText));
  const mac = hex(macText);
  if (ip.length === 4) {
    const payload = Buffer.concat([arpHeader, mac, ip, Buffer.alloc(6), ip]);
    return { etherType: 0x0806, destination: broadcastMac, payload };
  }
  const message = Buffer.concat([advertisementHeader, ip, targetMacOption, mac]);
  message.writeUInt16BE(checksum(Buffer.concat([ip, allNodes, pseudoHeader, message])), 2);
  const payload = Buffer.concat([ipv6Header, ip, allNodes, message]);
  return { etherType: 0x86dd, destination: allNodesMac, payload };
}
