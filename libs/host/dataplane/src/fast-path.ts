// The devices on which a network's fast path runs: a cache in eBPF that repeats for one second how
// the rules and devices of the other features have forwarded a flow (ADR 36).

import type { FastDevice, KernelObject } from '@skein/kernel';
import { tunnelVxlanName, vethName, vxlanName } from './names';
import { hasClearDevice, mainDevice } from './overlay/paths';
import { probePort } from './overlay/probes';
import type { InNetwork, NetworkItem, OverlayNetwork, OverlaySettings, ShareItem } from './share';
import { countsAllowedFlows, hasUplink, uplinkName } from './uplink-plan';
import { sysctlsIn } from './tables';

export const fastPathPurpose = 'fast path';

/**
 * Connection tracking sees few packets of a cached connection, and so loses its place in the
 * stream. It then takes data for unacknowledged, and would forget an idle connection after five
 * minutes. A longer time than this would let connections whose peers have vanished fill its table.
 */
const idleSeconds = 86_400;

const trackingSettings = {
  'netfilter/nf_conntrack_tcp_timeout_unacknowledged': idleSeconds,
  'netfilter/nf_conntrack_tcp_timeout_max_retrans': idleSeconds,
  'netfilter/nf_conntrack_tcp_be_liberal': 1,
  'netfilter/nf_conntrack_tcp_ignore_invalid_rst': 1,
  // A damaged packet would pass without NAT, and the cache would repeat that for sound ones.
  'netfilter/nf_conntrack_checksum': 0,
};

export function fastPath(item: ShareItem, settings: OverlaySettings): KernelObject[] {
  if (item.type === 'local') return onDevice(item, vethName(item.endpoint.id), 'port', settings);
  return item.type === 'network' ? ofNetwork(item, settings) : [];
}

/** The guard of a fenced network closes by itself, and nothing would tell the cache of that. */
function isCached(network: OverlayNetwork, hasFastPath = false): boolean {
  return hasFastPath && network.fastPath === true && network.onHostLoss !== 'fence';
}

/** Whether a host with the fast path can send the network's packets straight to its card. */
export function mayUseCard(network: OverlayNetwork): boolean {
  return isCached(network, true) && mainDevice(network) === vxlanName && hasUplink(network);
}

function ofNetwork(item: NetworkItem, settings: OverlaySettings): KernelObject[] {
  const { netns, network, hasTunnel } = item;
  if (!isCached(network, settings.hasFastPath)) return [];
  const hasTrials = settings.hasProbes === true && mayUseCard(network);
  return [
    ...sysctlsIn({ netns, purpose: fastPathPurpose }, trackingSettings),
    ...(hasClearDevice(network) ? onDevice(item, vxlanName, 'clear', settings) : []),
    ...(hasTunnel ? onDevice(item, tunnelVxlanName, 'tunnel', settings) : []),
    ...(hasUplink(network) ? onDevice(item, uplinkName, 'uplink', settings) : []),
    ...(hasTrials ? onDevice(item, probePort, 'port', settings) : []),
  ];
}

/** Returns nothing unless the network has the fast path on this host. */
export function onDevice(
  { netns, network }: InNetwork,
  device: string,
  role: FastDevice['role'],
  settings: OverlaySettings,
): FastDevice[] {
  if (!isCached(network, settings.hasFastPath)) return [];
  const own = { kind: 'fastPath', netns, purpose: fastPathPurpose, vni: network.vni } as const;
  const isCounted = (role === 'clear' || role === 'tunnel') && countsAllowedFlows(network);
  return [{ ...own, device, role, ...(isCounted && { isCounted }) }];
}
