// The ports of `docker run -p` in a confined network. Docker leads them to a container's address on
// its own bridge. The network's namespace answers there in place of the container:
//
//   host ─► Docker's bridge ─► the network's namespace, which translates the address ─► eth0
//
// A mark on the connection sends its replies back the same way. Nothing else may leave there.

import {
  hostNetns,
  mappedMark,
  markText,
  type KernelObject,
  type MappedAddress,
} from '@skein/kernel';
import { withPrefix } from '@skein/ip';
import { priorities } from '../marks';
import { gatewayMac } from '../names';
import { clampSegments } from '../segment-size';
import type { InNetwork } from '../share';
import { filterChain, natChain, routeChain, setsIn, sysctlsIn, tableWith } from '../tables';
import { defaultPrefix, familyOfAddress, nftNames, uplinkRanges } from '../uplink-plan';

/** It is named like the veth of an endpoint, so that the agent takes it for its own. */
export const mappedPortsLink = 'v000000000000';
const purpose = 'mapped ports';
const table = 'inet skein-mapped';
const routeTable = 81;
const [from, to] = [`iifname "${mappedPortsLink}"`, `oifname "${mappedPortsLink}"`];
const isMapped = `ct mark ${markText(mappedMark)}`;

/** A new namespace copies the host's settings, which may be stricter. */
const allSettings = { 'ipv4/conf/all/arp_ignore': 0, 'ipv4/conf/all/arp_filter': 0 };
const linkSettings = {
  [`ipv4/conf/${mappedPortsLink}/arp_ignore`]: 1,
  [`ipv4/conf/${mappedPortsLink}/arp_filter`]: 0,
  [`ipv4/conf/${mappedPortsLink}/rp_filter`]: 0,
};

export function mappedPortObjects(
  item: InNetwork,
  bridgeName: string,
  mapped: readonly MappedAddress[],
): KernelObject[] {
  const { netns, network } = item;
  const bridges = [...new Map(mapped.map(({ bridge }) => [bridge.address, bridge])).values()];
  if (bridges[0] === undefined) return [];
  // With another MTU, this port would change that of the bridge.
  const { mtu } = bridges[0];
  const own = { netns, purpose };
  const onLink = { ...own, device: mappedPortsLink };
  const mac = gatewayMac(network.id);
  const peer = { netns: hostNetns, name: `skgw${network.vni}`, mac: `fe${mac.slice(2)}` };
  const hostEnd = { sandbox: hostNetns, mac: peer.mac, bridge: bridgeName };
  return [
    { kind: 'link', ...own, type: 'veth', name: mappedPortsLink, isUp: true, mac, mtu, peer },
    { kind: 'interface', ...onLink, ...hostEnd, mtu, isUp: true, addresses: [], routes: [] },
    ...sysctlsIn(own, allSettings),
    ...sysctlsIn(onLink, linkSettings),
    ...firewall(item, bridges),
    ...bridges.flatMap(({ address, mac: hostMac }): KernelObject[] => {
      const family = familyOfAddress(address);
      const prefix = defaultPrefix[family];
      const { type } = nftNames[family];
      return [
        { kind: 'rule', ...own, family, priority: routeTable, mark: mappedMark, routeTable },
        { kind: 'route', ...onLink, prefix, gateway: address, routeTable },
        { kind: 'neighbor', ...onLink, address, mac: hostMac },
        ...setsIn({ ...own, table }, { [`sk-${family}`]: `${type} : ${type}` }),
      ];
    }),
    ...mapped.flatMap(({ address, bridged }): KernelObject[] => {
      const family = familyOfAddress(bridged);
      return [
        { kind: 'address', ...onLink, address: withPrefix(bridged) },
        { kind: 'element', ...own, table, set: `sk-${family}`, key: bridged, value: address },
        { kind: 'translation', ...own, address: bridged, serving: [address], draining: [] },
      ];
    }),
  ];
}

function firewall(
  { netns, network }: InNetwork,
  bridges: readonly MappedAddress['bridge'][],
): KernelObject[] {
  const rules = bridges.map(({ address, mtu }) => {
    const family = familyOfAddress(address);
    const ip = nftNames[family].header;
    const clamp = clampSegments({ mtu: Math.min(mtu, network.pathMtu ?? network.mtu) }, family);
    return {
      translate: `${from} ct mark set ${markText(mappedMark)} dnat ${ip} to ${ip} daddr map @sk-${family}`,
      clamp: `${isMapped} meta nfproto ${family} ${clamp}`,
      // On a bridge, the host's own programs come from the container's gateway.
      masquerade: [address, uplinkRanges[family]].map(
        (source) => `${isMapped} ${ip} saddr ${source} masquerade`,
      ),
    };
  });
  const markReplies = [`${isMapped} ct direction reply meta mark set ct mark`];
  const forward = [
    `${from} ct status & dnat == 0 drop`,
    `${to} ct direction original drop`,
    ...rules.map(({ clamp }) => clamp),
  ];
  const place = { netns, purpose, table, protects: 'uplink' } as const;
  const translating = rules.map(({ translate }) => translate);
  const masquerading = rules.flatMap(({ masquerade }) => masquerade);
  return tableWith(place, {
    'sk-translating': natChain(priorities.mappedPorts, translating, 'prerouting'),
    prerouting: filterChain(priorities.returnPath, markReplies),
    output: routeChain(priorities.returnPath, markReplies),
    input: filterChain(priorities.filter, [`${from} meta l4proto != 58 drop`]),
    forward: filterChain(priorities.filter, forward),
    postrouting: natChain(priorities.sourceNat, masquerading),
  });
}
