// The interface by which devices enter a network on this host, and its guards. It is in the
// network's namespace, so devices need nothing of the host but its UDP socket:
//
//   device ══ UDP ══► WireGuard interface ─► routed ─► br0 ─► containers, and vxlan0
//   device ◄═ UDP ═══ WireGuard interface ◄─ routed ◄─ br0 ◄─ frames for the device's MAC
//
// Routed packets pass the balancer and the policy as bridged ones do. WireGuard is the source
// filter: it takes from a peer only the addresses of that peer. devices.ts has the peers.

import { cidr, cidrText, withPrefix } from '@skein/ip';
import type { Family, KernelObject } from '@skein/kernel';
import { deviceMtuOf, hasPolicy, type DeviceHost } from '@skein/share';
import { canonical, canonicalAddress } from '../address-text';
import { priorities } from '../marks';
import { bridgeName, deviceLink } from '../names';
import { policyPlace } from '../policy/policy';
import { clampSegments } from '../segment-size';
import { trackingSettings } from '../services/balancer';
import type { Feature, InNetwork, OverlayEndpoint } from '../share';
import { elementIn, familySetsIn, filterChain, setsIn, tableWith } from '../tables';
import { deviceHostOf, familiesOf, familyOfAddress, headerOf, nftNames } from '../uplink-plan';

export const devicePurpose = 'device';
export const deviceTables = { frames: 'bridge skein-devices', packets: 'inet skein-devices' };
export const deviceMacs = 'sk-macs';

const remoteDevices = (family: Family): string => `sk-remote-devices-${family}`;
const fromDevice = `iifname "${deviceLink}"`;
const toDevice = `oifname "${deviceLink}"`;

export const deviceEntry: Feature = (item, { self }) => {
  if (item.type !== 'network' && item.type !== 'remote') return [];
  const own = deviceHostOf(item.network, self);
  if (own === undefined) return [];
  if (item.type === 'remote') return remoteDevice(item.netns, item.endpoint);
  return [...link(item, own), ...guards(item), ...ruleCheck(item), ...trackingSettings(item.netns)];
};

function link({ netns, network }: InNetwork, { hostKey, port }: DeviceHost): KernelObject[] {
  const own = { netns, purpose: devicePurpose };
  const onLink = { ...own, device: deviceLink };
  const mtu = deviceMtuOf(network.mtu);
  return [
    { kind: 'link', ...own, type: 'wireguard', name: deviceLink, mtu, publicKey: hostKey, port },
    // The namespace answers the ping of a service address from an address of the incoming link.
    ...network.subnets.map(({ gateway }): KernelObject => {
      return { kind: 'address', ...onLink, address: withPrefix(canonical(gateway)) };
    }),
    { kind: 'sysctl', ...onLink, name: `net/ipv4/conf/${deviceLink}/send_redirects`, value: '0' },
  ];
}

/** No peer is added while a table is missing, so containers need not lose their ports for that. */
function guards({ netns, network }: InNetwork): KernelObject[] {
  const own = { netns, purpose: devicePurpose, protects: 'nothing' } as const;
  const frames = { ...own, table: deviceTables.frames };
  const packets = { ...own, table: deviceTables.packets };
  const toSubnets = network.subnets.map(
    ({ cidr: text }) => `${fromDevice} ${headerOf(text)} daddr ${cidrText(cidr(text))} accept`,
  );
  const clamps = familiesOf(network).map(
    (family) => `${fromDevice} meta nfproto ${family} ${clampSegments(network, family)}`,
  );
  const onlyNames = [
    ...['udp', 'tcp'].map((protocol) => `${fromDevice} ${protocol} dport 53 accept`),
    ...[1, 58].map((icmp) => `${fromDevice} meta l4proto ${icmp} accept`),
    `${fromDevice} drop`,
  ];
  const toNamespace = [`ether daddr @${deviceMacs} meta pkttype set host`];
  const onlyInside = `${fromDevice} oifname != "${bridgeName}" oifname != "${deviceLink}" drop`;
  return [
    ...setsIn(frames, { [deviceMacs]: 'ether_addr' }),
    ...tableWith(frames, { prerouting: filterChain(priorities.bridge, toNamespace) }),
    ...tableWith(packets, {
      // Invariant (P10): a device reaches neither the host, nor the outside, nor other networks.
      prerouting: filterChain(priorities.guard, [...toSubnets, `${fromDevice} drop`]),
      input: filterChain(priorities.filter, onlyNames),
      forward: filterChain(priorities.filter, [onlyInside, ...clamps]),
      // No rule is asked for what the namespace sends itself, such as `skein forward`.
      output: filterChain(priorities.filter, [`${toDevice} ct state new drop`]),
    }),
  ];
}

/** Invariant (P10): under any policy, a connection to a device needs a rule that names it. */
function ruleCheck({ netns, network }: InNetwork): KernelObject[] {
  const isDeny = network.policy === 'deny';
  const place = policyPlace(netns);
  const rules = [
    'ct direction reply accept',
    'ct state related accept',
    // The bridge has answered it already.
    'icmpv6 type nd-neighbor-solicit drop',
    // Twice, since a change of other rules may have cut the first walk through a list.
    'jump sk-client',
    'jump sk-client',
    ...(hasPolicy(network) ? [`jump sk-count-${isDeny ? 'denied' : 'audited'}`] : []),
    'meta mark set 0',
    'meta l4proto tcp reject with tcp reset',
    'reject with icmpx type admin-prohibited',
  ];
  const families = familiesOf(network);
  const checked = [
    `${toDevice} goto sk-to-device`,
    // The other host checks these too. But the kernel would send its reset to the gateway's MAC
    // straight out of the VXLAN device, where it is lost.
    ...families.map(
      (family) =>
        `${fromDevice} ${nftNames[family].header} daddr @${remoteDevices(family)} goto sk-to-device`,
    ),
  ];
  return [
    ...tableWith(isDeny ? place : { ...place, protects: 'nothing' }, {
      'sk-to-devices': filterChain(priorities.toDevices, checked, 'forward'),
    }),
    { kind: 'chain', ...place, name: 'sk-to-device', rules },
    ...familySetsIn(place, families, (family, type) => ({ [remoteDevices(family)]: type })),
  ];
}

function remoteDevice(netns: string, { device, addresses }: OverlayEndpoint): KernelObject[] {
  const keys = device === undefined ? [] : addresses.map(canonicalAddress);
  return keys.map((key) => elementIn(policyPlace(netns), remoteDevices(familyOfAddress(key)), key));
}
