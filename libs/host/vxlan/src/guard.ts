// The bridge ports of fenced networks that a guard may allow, derived from the share. How long they are allowed
// depends on the host's lease.

import { vxlanName, type OverlayShare } from './desired';
import { vethName } from './names';
import { probePort } from './probe';

export interface GuardedNetwork {
  readonly netns: string;
  /** The VXLAN device and the ports of this host's endpoints. */
  readonly ports: readonly string[];
}

/** All fenced networks of the share, with this host's endpoints. */
export function guardedNetworks(
  share: OverlayShare,
  self: string,
  netnsPrefix: string,
): GuardedNetwork[] {
  const fenced = share.networks.filter(({ onHostLoss }) => onHostLoss === 'fence');
  if (fenced.length === 0) return [];
  const ports = new Map(fenced.map(({ id }) => [id, [vxlanName, probePort]]));
  for (const { id, networkId, host, sandbox, engine } of share.endpoints) {
    const hasPort = sandbox !== undefined || engine !== undefined;
    if (host === self && hasPort) ports.get(networkId)?.push(vethName(id));
  }
  return fenced.map(({ id, vni }) => ({
    netns: `${netnsPrefix}${vni}`,
    ports: ports.get(id) ?? [],
  }));
}
