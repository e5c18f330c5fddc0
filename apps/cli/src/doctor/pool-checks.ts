// The check of `skein doctor` for networks that are running out of addresses.

import type { NetworkUsage } from '@skein/gateway-client';
import { heldText } from '@skein/share';
import { finding, type Finding } from './finding';

/** A rolling deploy needs some room, and an operator needs time to add a subnet. */
const minAvailablePart = 0.2;

export function poolFindings(network: string, subnets: NetworkUsage['subnets']): Finding[] {
  return ['IPv4', 'IPv6'].flatMap((family) => {
    const ofFamily = subnets.filter(({ cidr }) => cidr.includes(':') === (family === 'IPv6'));
    const pools = ofFamily.flatMap(({ pool }) => pool ?? []);
    const sum = (key: 'size' | 'available'): number =>
      pools.reduce((all, pool) => all + Number(pool[key]), 0);
    if (sum('available') >= sum('size') * minAvailablePart) return [];
    const holders = heldText(...pools.map(({ held }) => held));
    const detail = `has ${sum('available')} of ${sum('size')} ${family} addresses left: ${holders}. Remove containers or lost hosts, or run skein network add-subnet ${network} CIDR`;
    return finding(`network ${network}`, 'warning', detail);
  });
}
