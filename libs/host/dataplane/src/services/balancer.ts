// Sends each new connection to a service address, or to the entry address of a published port, to a backend. Only its destination changes,
// so the backend sees the client.
//
// A service is only elements of shared maps: one leads its address to the chain for its number of slots, and the others lead address and
// slot to a backend. A chain or a map for each service would make every change slower the more services there are.

import { markText, midwayMark, type Family, type KernelObject } from '@skein/kernel';
import { canonicalAddress, canonical } from '../address-text';
import { slotsOf, type Slots } from './backend-slots';
import { entriesOf, isEntryHost } from './entry-plan';
import { bridgeName, serviceMac, vethName } from '../names';
import type { Feature, InNetwork, OverlayEndpoint, OverlayService } from '../share';
import {
  bothFamilies,
  entryRanges,
  familyOfAddress,
  inBothFamilies,
  nftNames,
} from '../uplink-plan';
import { marks, priorities } from '../marks';
import {
  chainsIn,
  elementIn,
  familySetsIn,
  filterChain,
  natChain,
  sysctlsIn,
  tableWith,
} from '../tables';

const purpose = 'balancer';
const table = 'inet skein-services';
const bridgeTable = 'bridge skein-services';
/** The headers of IPv6 and of TCP with all options. A packet this small with data has PSH set. */
const bareAckBytes = 100;

export const balancer: Feature = (item, { self }) => {
  if (item.type !== 'network' && item.type !== 'local' && item.type !== 'service') return [];
  const hasAddresses = item.network.services === 'vip';
  if (!hasAddresses && !isEntryHost(item.network, self)) return [];
  switch (item.type) {
    case 'network':
      return [
        ...firewall(item.netns),
        ...trackingSettings(item.netns),
        ...(hasAddresses ? bridge(item.netns) : []),
      ];
    case 'local':
      return hasAddresses ? hairpin(item.netns, item.endpoint) : [];
    case 'service':
      return ofService(item, item.service, self);
  }
};

/** The backends to which the found objects lead each of these addresses. Addresses that they do not balance are left out. */
export function targetsIn(
  found: readonly KernelObject[],
  addresses: readonly string[],
): Map<string, Set<string>> {
  const elements = found.flatMap((each) =>
    each.kind === 'element' && each.table === table ? each : [],
  );
  const balanced = elements.filter(
    ({ set, key }) => set.startsWith('sk-services-') && addresses.includes(key),
  );
  const targets = new Map(balanced.map(({ key }) => [key, new Set<string>()]));
  for (const { set, key, value = '' } of elements) {
    if (set.startsWith('sk-slots-')) targets.get(key.slice(0, key.indexOf(' ')))?.add(value);
  }
  return targets;
}

/** Marks a connection that is older than its tracking. Its first packet may be the server's. */
export const noteMidway = `tcp flags & syn == 0 ct state new ct mark 0 ct mark set ${markText(midwayMark)}`;

function firewall(netns: string): KernelObject[] {
  const place = { netns, purpose, table };
  const own = { ...place, protects: 'nothing' } as const;
  const refused = markText(marks.refused);
  // A packet that is dropped here leaves no tracked connection, so a UDP flow recovers with the first backend.
  const forward = [
    'ct state established accept',
    // Tracking begins with the first service address, and a policy may come later.
    noteMidway,
    `meta mark ${refused} goto sk-refuse`,
    // Not translated: its service is deleted, or it is the end of a connection that is no longer tracked.
    `ether daddr ${serviceMac} goto sk-refuse`,
    ...inBothFamilies((ip, family) => `${ip} daddr ${entryRanges[family]} goto sk-refuse`),
    // The host would route the tunnel's packet by the number of the slot.
    'ct status dnat meta mark set 0',
  ];
  const toServices = [
    // A client whose connection was ended sends such a bare acknowledgement, and needs a reset. The
    // next backend would not send one if it still had a socket for the client's port.
    `tcp flags == ack meta length <= ${bareAckBytes} return`,
    ...inBothFamilies((ip, family) => `${ip} daddr vmap @sk-services-${family}`),
  ];
  // A backend would drop a packet from its own address.
  const toSelf = inBothFamilies(
    (ip, family) =>
      `${ip} saddr . ${ip} daddr @sk-self-${family} snat ${ip} to ct original ${ip} daddr`,
  );
  return [
    ...tableWith(own, {
      prerouting: natChain(priorities.destinationNat, toServices),
      forward: filterChain(priorities.balancerFilter, forward),
      postrouting: natChain(priorities.balancerSourceNat, toSelf),
    }),
    ...familySetsIn(own, bothFamilies, (family, type) => ({
      [`sk-services-${family}`]: `${type} : verdict`,
      [`sk-slots-${family}`]: `${type} . mark : ${type}`,
      [`sk-self-${family}`]: `${type} . ${type}`,
    })),
    ...chainsIn(place, {
      // The namespace answers a ping itself, so that it does not depend on backends.
      'sk-ping': ['meta l4proto 1 redirect', 'meta l4proto 58 redirect'],
      'sk-no-backends': ['jump sk-ping', `meta mark set ${refused}`],
      'sk-refuse': ['meta l4proto tcp reject with tcp reset', 'meta l4proto udp reject', 'drop'],
    }),
  ];
}

/** Below the kernel's limit of 24 days. */
const idleSeconds = 14 * 86_400;

export function trackingSettings(netns: string): KernelObject[] {
  const values = {
    'netfilter/nf_conntrack_tcp_timeout_established': idleSeconds,
    // The default of a minute would break a connection that is closed in one direction only.
    'netfilter/nf_conntrack_tcp_timeout_close_wait': 3_600,
    // The kernel's default. One repeated FIN leads a half-closed connection into this state.
    'netfilter/nf_conntrack_tcp_timeout_time_wait': 120,
    // A packet outside the window would reach the client from the backend's own address, and the client would reset the connection.
    'netfilter/nf_conntrack_tcp_be_liberal': 1,
    // Refusals of UDP are ICMP errors, which must not be rate limited. IPv6 can't take an empty list, and nothing sends type 0.
    'ipv4/icmp_ratemask': 0,
    'ipv6/icmp/ratemask': 0,
  };
  return sysctlsIn({ netns, purpose }, values);
}

function bridge(netns: string): KernelObject[] {
  const own = { netns, purpose, table: bridgeTable, protects: 'nothing' } as const;
  // A port in hairpin mode would get its own broadcasts back.
  const rules = ['@ll,0,8 & 0x01 == 0x01 iifname . oifname @sk-hairpins drop'];
  return [
    ...tableWith(own, { forward: filterChain(priorities.bridge, rules) }),
    { kind: 'set', ...own, name: 'sk-hairpins', type: 'ifname . ifname' },
  ];
}

function hairpin(netns: string, { id, addresses }: OverlayEndpoint): KernelObject[] {
  const own = { netns, purpose, endpointId: id, table };
  return [
    elementIn({ ...own, table: bridgeTable }, 'sk-hairpins', `${vethName(id)} . ${vethName(id)}`),
    ...addresses
      .map(canonicalAddress)
      .map((ip) => elementIn(own, `sk-self-${familyOfAddress(ip)}`, `${ip} . ${ip}`)),
  ];
}

function ofService({ netns, network }: InNetwork, service: OverlayService, self: string) {
  const own = [...service.addresses, ...(service.formerAddresses ?? [])];
  const addresses = network.services === 'vip' ? own.map(canonical) : [];
  const all = [...addresses, ...entriesOf(network, service, self).map(({ address }) => address)];
  const place = { netns, purpose, table };
  const row = { netns, purpose, device: bridgeName, mac: serviceMac };
  const objects = addresses.map((address): KernelObject => ({ kind: 'neighbor', ...row, address }));
  for (const family of bothFamilies) {
    const ofFamily = all.filter((address) => familyOfAddress(address) === family);
    if (ofFamily.length === 0) continue;
    const slots = slotsOf(service, family, self);
    const { choice, targets, serving, draining } = slots;
    const name =
      targets.length === 0 ? 'sk-no-backends' : `sk-${choice}-${targets.length}-${family}`;
    if (targets.length > 0)
      objects.push({ kind: 'chain', ...place, name, rules: pickingRules(family, slots) });
    const [services, set] = [`sk-services-${family}`, `sk-slots-${family}`];
    for (const address of ofFamily) {
      objects.push(elementIn(place, services, address, `goto ${name}`), {
        kind: 'translation',
        netns,
        purpose,
        address,
        serving,
        draining,
      });
      for (const [slot, value] of targets.entries()) {
        const key = `${address} . ${markText(slot)}`;
        objects.push({ kind: 'element', netns, purpose, table, set, key, value });
      }
    }
  }
  return objects;
}

/** The slot passes through the packet's mark, because nftables has no name for the type of a random number. */
function pickingRules(family: Family, { choice, targets: { length } }: Slots): string[] {
  const ip = nftNames[family].header;
  const slot =
    choice === 'client'
      ? `jhash ${ip} saddr mod ${length} seed 0x534b`
      : `numgen random mod ${length}`;
  return [
    'jump sk-ping',
    `meta mark set ${slot} dnat ${ip} to ${ip} daddr . meta mark map @sk-slots-${family}`,
    'goto sk-no-backends',
  ];
}
