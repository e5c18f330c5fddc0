// Finds the packets that a port must admit. The cluster's ports need only the interfaces that lead
// to the other hosts. Any other port, such as one for devices, has clients on all interfaces.

import { isIP, isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { append } from '@skein/basics';
import { defaultPorts, gossipPortOf, readAgentSettings, readDescription } from '@skein/install';
import { address as addressOf, cidrAround, cidrText } from '@skein/ip';
import { defaultTunnelPort } from '@skein/share';
import { invalidField } from '../framework/invalid-field';
import { isLocalDevice } from '../machine/choices';
import { portsToOpen } from '../machine/ports';
import { outputOf } from '../machine/programs';
import type { Packet } from './rules';

/** A program with its arguments. */
export type Command = readonly [string, ...string[]];

export interface Wanted extends Packet {
  /** The rule names no interface. */
  readonly isForAllDevices: boolean;
  /** The prefix of `address`. */
  readonly subnet: string;
  /** The addresses of other hosts that are known to come in by this interface. */
  readonly peers: readonly string[];
}

/** This machine in its cluster. */
export interface ClusterPlace {
  readonly address: string;
  /** Addresses or names of other hosts. */
  readonly peers: readonly string[];
  /** In the form `4789/udp`: those that it needs now, and those that it would need as a manager. */
  readonly ports: readonly string[];
  readonly managerPorts: readonly string[];
  readonly vxlanPort: number;
}

/** Undefined before `init`, `join` or `agent install`. */
export function readClusterPlace(): ClusterPlace | undefined {
  const host = readDescription();
  const settings = readAgentSettings();
  const address = settings['SKEIN_VTEP'];
  if (address === undefined) return undefined;
  const ports = {
    ...(host?.ports ?? defaultPorts),
    gossip: gossipPortOf(Number(settings['SKEIN_GOSSIP_PORT'] ?? defaultPorts.gossip)),
    vxlan: Number(settings['SKEIN_VXLAN_PORT'] ?? defaultPorts.vxlan),
  };
  const tunnelPort = Number(settings['SKEIN_TUNNEL_PORT'] ?? defaultTunnelPort);
  const others = host?.managers.filter(({ id }) => id !== host.hostId) ?? [];
  return {
    address,
    peers: others.map((manager) => manager.address),
    ports: portsToOpen({ ports, tunnelPort }, host?.role === 'manager'),
    managerPorts: portsToOpen({ ports, tunnelPort }, true),
    vxlanPort: ports.vxlan,
  };
}

type Link = Pick<Wanted, 'device' | 'address' | 'subnet' | 'peers'>;

function ownLinks(): Link[] {
  return Object.entries(networkInterfaces()).flatMap(([label, addresses = []]) =>
    addresses
      .filter(({ address }) => !/^(127\.|169\.254\.|fe80:|::1$)/.test(address))
      .map(({ address, cidr }) => ({
        // A further address may have a label such as eth0:1.
        device: label.replace(/:.*/, ''),
        address,
        subnet: cidrText(cidrAround(addressOf(address), Number(cidr?.split('/')[1]))),
        peers: [],
      })),
  );
}

/** Packets for an address may come in by another interface than the one that has it. */
async function linksToCluster({ address, peers }: ClusterPlace): Promise<Link[]> {
  const own = ownLinks().find((link) => link.address === address);
  if (own === undefined) return [];
  const peersByDevice = new Map<string, string[]>(own.device === 'lo' ? [] : [[own.device, []]]);
  for (const peer of peers.filter((text) => isIP(text) === isIP(address))) {
    const routes = await outputOf('ip', '-json', 'route', 'get', peer, 'from', address);
    const [{ dev = own.device } = {}] = JSON.parse(routes ?? '[]') as { dev?: string }[];
    append(peersByDevice, dev, peer);
  }
  return [...peersByDevice].map(([device, known]) => ({ ...own, device, peers: known }));
}

function givenLinks(devices: readonly string[]): Link[] {
  const own = ownLinks();
  for (const device of devices.filter((name) => !own.some((link) => link.device === name))) {
    const names = [...new Set(own.map((link) => link.device))].join(', ');
    throw invalidField('interface', `'${device}' is not up, or has no address; expected ${names}`);
  }
  return own.filter(({ device }) => devices.includes(device));
}

/** `ports` have the form `4789/udp`. `devices` replace the interfaces that Skein would choose. */
export async function wantedPackets(
  ports: readonly string[],
  place: ClusterPlace | undefined,
  devices: readonly string[] = [],
): Promise<Wanted[]> {
  const given = givenLinks(devices);
  const toCluster = place === undefined ? [] : await linksToCluster(place);
  const cards = ownLinks().filter(({ device }) => device !== 'lo' && !isLocalDevice(device));
  if (cards.length + toCluster.length + given.length === 0)
    throw invalidField('interface', 'required, since no network card of this machine is up');
  return ports.flatMap((text) => {
    const [number, protocol = ''] = text.split('/');
    const port = Number(number);
    const isVxlan = text === `${place?.vxlanPort ?? defaultPorts.vxlan}/udp`;
    const state = isVxlan ? 'untracked' : 'new';
    const chosen = given.length > 0 ? given : place?.managerPorts.includes(text) ? toCluster : [];
    const isForAllDevices = chosen.length === 0;
    const links = isForAllDevices ? [...cards, ...toCluster] : chosen;
    const key = (link: Link): string => `${link.device} ${isIPv6(link.address)}`;
    const different = [...new Map(links.map((link) => [key(link), link])).values()];
    return different.map((link): Wanted => ({ ...link, protocol, port, state, isForAllDevices }));
  });
}
