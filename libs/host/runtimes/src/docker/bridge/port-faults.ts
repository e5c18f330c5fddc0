// The cases in which Docker does not let the ports of `-p` work as they do on a bridge. Pure.

import type { ShareNetwork } from '@skein/contracts';
import type { IgnoredOption } from '@skein/share';
import type { Inspection } from '../engine-api';
import type { EngineNetwork } from '../plugin-core';

export function faultsOfPorts(
  { HostConfig, NetworkSettings: { Ports, Networks } }: Inspection,
  network: ShareNetwork,
  bridge: EngineNetwork | undefined,
): IgnoredOption[] {
  if (Ports.length === 0) return HostConfig.wantsPorts && Networks.length > 1 ? ['-p'] : [];
  if (!Ports.some(({ hostAddress }) => hostAddress?.includes(':') && hostAddress !== '::1'))
    return [];
  const [isInNetwork, isOnBridge] = [network, bridge].map((each) =>
    each?.subnets.some(({ cidr }) => cidr.includes(':')),
  );
  if (isInNetwork) return isOnBridge ? [] : ['-p/ipv6-sources'];
  return isOnBridge && network.confined ? ['-p/ipv6'] : [];
}
