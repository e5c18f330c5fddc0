// Reads and sets a device of the kernel's module by generic netlink. The numbers are from linux/wireguard.h.

import { endianness } from 'node:os';
import { address, addressBytes } from '@skein/ip';
import {
  AF,
  attribute,
  Attributes,
  familyOf,
  ipAttribute,
  ipText,
  nested,
  numberAt,
  struct,
  text,
  u32,
  u8,
  type Request,
} from '../codec';
import { familyNamed, genlmsghdr, genlmsghdrBytes } from '../generic-messages';
import { NETLINK, type NetlinkSocket } from '../netlink-socket';
import type { OpenNamespace } from '../open-namespace';
import {
  endpointText,
  type Control,
  type DeviceSettings,
  type DeviceState,
  type Endpoint,
  type PeerSettings,
  type PeerState,
} from './control';

const WG_CMD = { GET_DEVICE: 0, SET_DEVICE: 1 };
const WGDEVICE_A = { IFNAME: 2, PRIVATE_KEY: 3, PUBLIC_KEY: 4, LISTEN_PORT: 6, PEERS: 8 };
const WGPEER_A = {
  PUBLIC_KEY: 1,
  FLAGS: 3,
  ENDPOINT: 4,
  PERSISTENT_KEEPALIVE_INTERVAL: 5,
  LAST_HANDSHAKE_TIME: 6,
  RX_BYTES: 7,
  TX_BYTES: 8,
  ALLOWEDIPS: 9,
};
const WGPEER_F = { REMOVE_ME: 1, REPLACE_ALLOWEDIPS: 2 };
const WGALLOWEDIP_A = { FAMILY: 1, IPADDR: 2, CIDR_MASK: 3 };

/**
 * The length of an attribute has 16 bits, so long lists are split: a peer into buffers of 10 KB,
 * and the buffers into messages.
 */
const maxAllowedPerBuffer = 256;
const maxBytesPerMessage = 32 * 1024;

const u16 = (type: number, value: number): Buffer => attribute(type, struct([2, value]));

export class ModuleControl implements Control {
  constructor(
    private readonly namespace: OpenNamespace,
    private readonly device: string,
  ) {}

  async get(): Promise<DeviceState> {
    using socket = this.namespace.openSocket(NETLINK.GENERIC);
    const messages = await socket.list(this.#request(socket, WG_CMD.GET_DEVICE), parseDevice);
    const peers = new Map<string, PeerState>();
    // A peer with many addresses continues in the next message.
    for (const peer of messages.flatMap((buffer) => buffer.peers)) {
      const begun = peers.getOrInsert(peer.publicKey, peer);
      if (begun !== peer) begun.allowed.push(...peer.allowed);
    }
    return { publicKey: '', port: 0, ...messages[0], peers: [...peers.values()] };
  }

  async set(settings: DeviceSettings): Promise<void> {
    using socket = this.namespace.openSocket(NETLINK.GENERIC);
    const { type, buffers } = this.#request(socket, WG_CMD.SET_DEVICE);
    // One at a time, since together they may exceed the socket's buffer.
    for (const more of messagesOf(settings)) socket.run({ type, buffers: [...buffers, ...more] });
  }

  #request(socket: NetlinkSocket, command: number): Request {
    const type = familyNamed(socket, 'wireguard');
    if (type === undefined) throw new Error('The kernel lacks the module wireguard');
    return { type, buffers: [genlmsghdr(command), text(WGDEVICE_A.IFNAME, this.device)] };
  }
}

function* messagesOf({ privateKey, port, peers = [] }: DeviceSettings): Generator<Buffer[]> {
  if (privateKey !== undefined) yield [attribute(WGDEVICE_A.PRIVATE_KEY, privateKey)];
  if (port !== undefined) yield [u16(WGDEVICE_A.LISTEN_PORT, port)];
  const buffers: Buffer[] = [];
  let bytes = 0;
  for (const buffer of peers.flatMap(buffersOf)) {
    if (bytes + buffer.length > maxBytesPerMessage) {
      yield [nested(WGDEVICE_A.PEERS, ...buffers.splice(0))];
      bytes = 0;
    }
    buffers.push(buffer);
    bytes += buffer.length;
  }
  if (buffers.length > 0) yield [nested(WGDEVICE_A.PEERS, ...buffers)];
}

function buffersOf(peer: PeerSettings): Buffer[] {
  const { publicKey, isRemoved, replacesAllowed, endpoint, keepaliveSeconds } = peer;
  const key = attribute(WGPEER_A.PUBLIC_KEY, publicKey);
  const allowed = (peer.allowed ?? []).map(([ip, length]) =>
    nested(
      0,
      u16(WGALLOWEDIP_A.FAMILY, familyOf(ip)),
      ipAttribute(WGALLOWEDIP_A.IPADDR, ip),
      u8(WGALLOWEDIP_A.CIDR_MASK, length),
    ),
  );
  const next = (): Buffer => nested(WGPEER_A.ALLOWEDIPS, ...allowed.splice(0, maxAllowedPerBuffer));
  const flags = isRemoved ? WGPEER_F.REMOVE_ME : replacesAllowed ? WGPEER_F.REPLACE_ALLOWEDIPS : 0;
  const first = [key, u32(WGPEER_A.FLAGS, flags), next()];
  if (endpoint !== undefined) first.push(attribute(WGPEER_A.ENDPOINT, socketAddress(endpoint)));
  if (keepaliveSeconds !== undefined) {
    first.push(u16(WGPEER_A.PERSISTENT_KEEPALIVE_INTERVAL, keepaliveSeconds));
  }
  const buffers = [nested(0, ...first)];
  while (allowed.length > 0) buffers.push(nested(0, key, next()));
  return buffers;
}

/** `sockaddr_in` or `sockaddr_in6`. */
function socketAddress({ address: ip, port }: Endpoint): Buffer {
  const isIpv4 = familyOf(ip) === AF.INET;
  const bytes = Buffer.concat([struct([2, familyOf(ip)])], isIpv4 ? 16 : 28);
  bytes.writeUInt16BE(port, 2);
  bytes.set(addressBytes(address(ip)), isIpv4 ? 4 : 8);
  return bytes;
}

function endpointIn(bytes: Buffer): string {
  const ip = numberAt(bytes, 0, 2) === AF.INET ? bytes.subarray(4, 8) : bytes.subarray(8, 24);
  return endpointText({ address: ipText(ip), port: bytes.readUInt16BE(2) });
}

/** Only the first message has key and port. */
function parseDevice(body: Buffer): DeviceState {
  const found = new Attributes(body, genlmsghdrBytes);
  return {
    publicKey: found.bytes(WGDEVICE_A.PUBLIC_KEY)?.toString('base64') ?? '',
    port: found.number(WGDEVICE_A.LISTEN_PORT) ?? 0,
    peers: found.items(WGDEVICE_A.PEERS).map((item) => parsePeer(new Attributes(item))),
  };
}

function parsePeer(found: Attributes): PeerState {
  const endpoint = found.bytes(WGPEER_A.ENDPOINT);
  const time = found.bytes(WGPEER_A.LAST_HANDSHAKE_TIME);
  return {
    publicKey: found.bytes(WGPEER_A.PUBLIC_KEY)?.toString('base64') ?? '',
    allowed: found.items(WGPEER_A.ALLOWEDIPS).map((item) => {
      const allowed = new Attributes(item);
      return `${allowed.ip(WGALLOWEDIP_A.IPADDR)}/${allowed.number(WGALLOWEDIP_A.CIDR_MASK)}`;
    }),
    ...(endpoint !== undefined && { endpoint: endpointIn(endpoint) }),
    keepaliveSeconds: found.number(WGPEER_A.PERSISTENT_KEEPALIVE_INTERVAL) ?? 0,
    lastHandshakeMs: u64At(time, 0) * 1_000 + Math.floor(u64At(time, 8) / 1e6),
    receivedBytes: u64At(found.bytes(WGPEER_A.RX_BYTES), 0),
    sentBytes: u64At(found.bytes(WGPEER_A.TX_BYTES), 0),
  };
}

function u64At(bytes: Buffer | undefined, at: number): number {
  return Number(bytes?.[`readBigUInt64${endianness()}`](at) ?? 0);
}
