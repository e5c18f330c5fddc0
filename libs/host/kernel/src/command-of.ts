// A change as the shell commands that would make it, for the debug log. The nft commands are the very text that the adapter runs.

import { needsEndpoint, staleDevices } from './difference';
import type { Change } from './kernel';
import { keyOf, matchOf } from './keys';
import { nftScript } from './nft-script';
import {
  hostNetns,
  isFirewall,
  isMarked,
  linkGroup,
  protocolOf,
  routeProtocol,
  type Forwarding,
  type Route,
  type Destination,
  type ForwardingRow,
  type Link,
  type Peer,
  type PeerInterface,
} from './objects';

export function commandOf(change: Change): string {
  const { action, object } = change;
  const { netns } = object;
  if (isFirewall(object)) return `${inside(netns)}nft '${nftText(change)}'`;
  const isPut = action === 'put';
  const [ip, bridge] = [`ip -n ${netns}`, `bridge -n ${netns}`];
  switch (object.kind) {
    case 'namespace':
      return isPut
        ? `ip netns add ${netns}; ${ip} link set dev lo up`
        : `${ip} link del group ${linkGroup}; ip netns del ${netns}`;
    case 'sysctl':
      return `${object.isOfHostEnd ? '' : inside(netns)}sysctl -w ${object.name}=${object.value}`;
    case 'forwarding':
      return forwardingCommand(object, isPut);
    case 'link':
      return isPut ? linkCommands(object, change).join('; ') : `${ip} link del dev ${object.name}`;
    case 'port': {
      const set = `${ip} link set dev ${object.device}`;
      const flags = `learning ${onOff(object.isLearning)} flood ${onOff(object.isFlooding)} neigh_suppress ${onOff(object.suppressesNeighbors)}${object.isHairpin ? ' hairpin on' : ''}${object.isIsolated ? ' isolated on' : ''}${object.forwardsAnnouncements ? ' neigh_forward_grat on' : ''}`;
      return `${set} master ${object.bridge}; ${set} type bridge_slave ${flags}; ${set} ${upDown(object.isUp)}`;
    }
    case 'peer':
      return `${inside(netns)}wg set ${object.device} peer ${object.publicKey} ${isPut ? peerWords(object, change) : 'remove'}`;
    case 'interface':
      return interfaceCommands(object).join('; ');
    case 'address':
      return `${ip} ${isPut ? addressPut(object.address, object.device) : `addr del ${object.address} dev ${object.device}`}`;
    case 'route':
      return object.isOfHostEnd
        ? `ip ${routeCommand({ ...object, device: `<peer of ${object.device}>` }, isPut)}`
        : `${ip} ${routeCommand(object, isPut)}`;
    case 'rule': {
      const { family, priority, routeTable } = object;
      return `${ip} -${family.at(-1)} rule ${isPut ? 'add' : 'del'} priority ${priority} ${matchOf(object)} table ${routeTable} protocol ${protocolOf(routeTable)}`;
    }
    case 'fastPath':
      return `tc -n ${netns} qdisc ${isPut ? 'add' : 'del'} dev ${object.device} clsact # the fast path`;
    case 'portCheck':
      return `# ${isPut ? 'check' : 'give up'} the ${keyOf(object)}`;
    case 'translation':
      return `# delete the connections that the ${keyOf(object)} no longer allows`;
    case 'neighbor':
      return isPut
        ? `${ip} neigh replace ${object.address} lladdr ${object.mac} dev ${object.device} nud permanent`
        : `${ip} neigh del ${object.address} dev ${object.device}`;
    case 'flood': {
      const row = `00:00:00:00:00:00 dev ${object.device} ${target(object.destination)} self`;
      return `${bridge} fdb ${isPut ? `append ${row} permanent` : `del ${row}`}`;
    }
    case 'fdb':
      return rowCommands(object, change)
        .map((words) => `${bridge} fdb ${words}`)
        .join('; ');
  }
}

const onOff = (isOn: boolean): string => (isOn ? 'on' : 'off');
const upDown = (isUp: boolean): string => (isUp ? 'up' : 'down');
const target = (destination: string): string =>
  destination.startsWith('nhid') ? destination : `dst ${destination}`;

function inside(netns: string): string {
  if (netns === hostNetns) return '';
  return netns.startsWith('/') ? `nsenter --net=${netns} ` : `ip netns exec ${netns} `;
}

/** A change that the adapter will refuse is logged too. */
function nftText(change: Change): string {
  try {
    return nftScript([change]).join('; ');
  } catch (thrown) {
    return `# ${(thrown as Error).message}`;
  }
}

function sizes({ mtu, gsoMaxBytes }: Link | PeerInterface): string {
  const limits = gsoMaxBytes === undefined ? [] : ['gso', 'gro', 'gso_ipv4', 'gro_ipv4'];
  return [`mtu ${mtu}`, ...limits.map((limit) => `${limit}_max_size ${gsoMaxBytes}`)].join(' ');
}

function addressPut(address: string, device: string): string {
  return `addr replace ${address} dev ${device}${address.includes(':') ? ' nodad' : ''}`;
}

function routePut(verb: string, { prefix, metric, gateway }: Destination, device: string): string {
  const to = `route ${verb} ${prefix} dev ${device}`;
  if (gateway === undefined) return `${to} metric ${metric ?? (prefix.includes(':') ? 256 : 0)}`;
  return `${to} via ${gateway} proto ${routeProtocol} metric ${metric ?? '<after the others>'}`;
}

function routeCommand(route: Route, isPut: boolean): string {
  const { prefix, gateway, device, routeTable, metric } = route;
  if (!isMarked(route))
    return isPut ? routePut('add', route, device) : `route del ${prefix} dev ${device}`;
  return [
    `route ${isPut ? 'replace' : 'del'} ${prefix} dev ${device}`,
    ...(gateway === undefined ? [] : [`via ${gateway} onlink`]),
    ...(route.source === undefined ? [] : [`src ${route.source}`]),
    ...(routeTable === undefined ? [] : [`table ${routeTable}`]),
    ...(metric === undefined ? [] : [`metric ${metric}`]),
    ...(route.mtu === undefined ? [] : [`mtu lock ${route.mtu}`]),
    `proto ${protocolOf(routeTable)}`,
  ].join(' ');
}

function forwardingCommand({ family, devices }: Forwarding, isPut: boolean): string {
  const ofDevices = (setting: string): string[] => devices.map(({ name }) => `${name}/${setting}`);
  const settings =
    family === 'ipv4'
      ? ofDevices(`forwarding=${Number(isPut)}`)
      : isPut
        ? [...ofDevices('accept_ra=2'), 'all/forwarding=1', 'default/forwarding=0']
        : ['all/forwarding=0'];
  return `sysctl -w ${settings.map((setting) => `net/${family}/conf/${setting}`).join(' ')}`;
}

function peerWords(peer: Peer, { found }: Change): string {
  const endpoint = needsEndpoint(peer, found as Peer | undefined)
    ? ` endpoint ${peer.endpoint}`
    : '';
  return `allowed-ips '${peer.allowed.join(',')}' persistent-keepalive ${peer.keepaliveSeconds ?? 'off'}${endpoint}`;
}

function linkCommands(link: Link, { found, replaces }: Change): string[] {
  const [ip, device] = [`ip -n ${link.netns} link`, `dev ${link.name}`];
  const isNew = replaces === true || found === undefined;
  const mac = link.type === 'bridge' || link.type === 'vxlan' ? link.mac : undefined;
  const hasOtherMac = mac !== undefined && !isNew && 'mac' in found && found.mac !== mac;
  return [
    ...(replaces ? [`${ip} del ${device}`] : []),
    ...(isNew ? [creationOf(link)] : []),
    `${ip} set ${device} ${sizes(link)} group ${linkGroup} addrgenmode none`,
    ...(hasOtherMac ? [`${ip} set ${device} address ${mac}`] : []),
    ...(link.type === 'wireguard' ? [`${ip} set ${device} up`] : []),
    ...('isUp' in link ? [`${ip} set ${device} ${upDown(link.isUp === true)}`] : []),
  ];
}

function creationOf(link: Link): string {
  const { netns, name } = link;
  const add = `ip -n ${netns} link add name ${name}`;
  if (link.type === 'bridge') return `${add} address ${link.mac} type bridge`;
  if (link.type === 'vxlan') {
    const tunnel = `id ${link.vni}${link.local ? ` local ${link.local}` : ''} dstport ${link.udpPort} ${link.isLearning ? '' : 'no'}learning`;
    return `${inside(link.underlay ?? hostNetns)}ip link add name ${name}${link.mac ? ` address ${link.mac}` : ''} netns ${netns} type vxlan ${tunnel}`;
  }
  if (link.type === 'wireguard') {
    const set = `wg set ${name} listen-port ${link.port} private-key <that of ${link.publicKey}>`;
    return `${inside(link.underlay ?? hostNetns)}ip link add name ${name} netns ${netns} type wireguard; ${inside(netns)}${set}`;
  }
  if (link.type === 'other' || link.peer === undefined) return add;
  const { peer } = link;
  // `$$` is the shell, which runs in the host's namespace.
  return `${add} type veth peer name ${peer.name} address ${peer.mac} ${sizes(link)} netns ${peer.netns === hostNetns ? '$$' : peer.netns}`;
}

/** The adapter finds the interface by its veth, so its name is not known here. */
function interfaceCommands(wanted: PeerInterface): string[] {
  const { sandbox, device, mac, addresses, routes, isUp } = wanted;
  if (sandbox === null) return [`# the other end of ${device} is left to its engine`];
  const peer = `<peer of ${device}>`;
  return [
    `link set dev ${peer} address ${mac} ${sizes(wanted)}`,
    ...(wanted.bridge ? [`link set dev ${peer} master ${wanted.bridge}`] : []),
    'link set dev lo up',
    ...addresses.map((address) => addressPut(address, peer)),
    `link set dev ${peer} ${upDown(isUp)}`,
    ...routes.map((route) => routePut('append', route, peer)),
  ].map((words) => `${inside(sandbox)}ip ${words}`);
}

function rowCommands(row: ForwardingRow, { action, found, replaces }: Change): string[] {
  const { mac, port, tunnel } = row;
  const withoutTunnel = (old: ForwardingRow): string[] =>
    old.tunnel === undefined ? [] : [`del ${mac} dev ${old.tunnel.device} self`];
  if (action === 'remove')
    return [...(port === null ? [] : [`del ${mac} dev ${port} master`]), ...withoutTunnel(row)];
  return [
    ...(replaces ? withoutTunnel((found ?? row) as ForwardingRow) : []),
    ...(tunnel === undefined
      ? []
      : [`replace ${mac} dev ${tunnel.device} self static ${target(tunnel.destination)}`]),
    ...(port === null
      ? []
      : [`replace ${mac} dev ${port} master ${row.isLocal ? 'local' : 'static'}`]),
    ...staleDevices(row, found as ForwardingRow | undefined)
      .filter((device) => !replaces || device !== (found as ForwardingRow).tunnel?.device)
      .map((device) => `del ${mac} dev ${device} self`),
  ];
}
