// Lets a manager's gateway answer on port 443 without holding it. A program that listens there,
// and a port that Docker or Skein publishes, get all new connections from the moment they exist.

import { hostNetns, type KernelObject } from '@skein/kernel';
import { priorities } from './marks';
import type { OverlaySettings } from './share';
import { natChain, tableWith } from './tables';

export const httpsPurpose = 'port 443';
export const httpsTable = (netnsPrefix: string): string => `inet ${netnsPrefix}https`;

/** It matches any socket that listens, since hardly any is transparent. */
export const whileListening = 'tcp dport 443 socket transparent 0 return';

export function httpsPortObjects({
  httpsTargets = [],
  netnsPrefix,
}: OverlaySettings): KernelObject[] {
  if (httpsTargets.length === 0) return [];
  const rules = httpsTargets.map((target) => {
    const address = target.replace(/^\[|\]?:\d+$/g, '');
    const family = address.includes(':') ? 'ip6' : 'ip';
    return `${family} daddr ${address} tcp dport 443 dnat ${family} to ${target}`;
  });
  const own = { netns: hostNetns, purpose: httpsPurpose, table: httpsTable(netnsPrefix) };
  return tableWith(own, { prerouting: natChain(priorities.httpsPort, [whileListening, ...rules]) });
}
