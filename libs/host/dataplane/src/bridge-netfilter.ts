// `br_netfilter`, which Docker loads, sends bridged frames through the IP firewall hooks. Service
// addresses need that, because the replies of backends are bridged, and so do policies. It costs a
// short connection a tenth of its time, so it is on only while the network has one of them.
//
// The order of changes (diff.ts) turns it on before a service address answers ARP, and before a
// policy's guard drops unchecked frames. The agent then has the open connections tracked
// (libs/host/agent/src/kernel/older-connections.ts).

import type { Change, KernelObject } from '@skein/kernel';
import { priorities } from './marks';
import { serviceMac } from './names';
import { mainDevice } from './overlay/paths';
import type { Feature, NetworkItem } from './share';
import { filterChain, sysctlsIn, tableWith } from './tables';
import { isWatched } from './uplink-plan';

const purpose = 'detour';

export const bridgeNetfilter: Feature = (item) => {
  if (item.type !== 'network') return [];
  const isOn = isNeeded(item);
  const own = { netns: item.netns, purpose };
  return [
    ...sysctlsIn(own, {
      'bridge/bridge-nf-call-iptables': Number(isOn),
      'bridge/bridge-nf-call-ip6tables': Number(isOn),
      'bridge/bridge-nf-call-arptables': 0,
    }),
    ...(item.network.services === 'vip' ? toBalancer(item, isOn) : []),
  ];
};

/** Whether the change turns `br_netfilter` on in a namespace that had it off. */
export function beginsTracking({ object, found }: Change): boolean {
  const isSwitch = object.kind === 'sysctl' && object.purpose === purpose;
  return isSwitch && object.value === '1' && found !== undefined;
}

function isNeeded({ network, hasServiceAddresses = false }: NetworkItem): boolean {
  return isWatched(network) || (network.services === 'vip' && hasServiceAddresses);
}

/** Clients remember the MAC of a deleted service, and the balancer must still refuse them. */
function toBalancer({ netns, network }: NetworkItem, isOn: boolean): KernelObject[] {
  const own = { netns, purpose: 'balancer' };
  // With this row, the bridge answers for the service addresses as for the endpoints of other
  // hosts. The tunnel has no row for the MAC.
  const row = { kind: 'fdb', ...own, mac: serviceMac, port: mainDevice(network) } as const;
  if (isOn) return [row];
  const place = { ...own, table: 'bridge skein-services', protects: 'nothing' } as const;
  const rules = [`ether daddr ${serviceMac} meta pkttype set host`];
  return [
    { ...row, isLocal: true },
    ...tableWith(place, { prerouting: filterChain(priorities.bridge, rules) }),
  ];
}
