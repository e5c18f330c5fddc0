// Refuses a file that differs from a network in a setting that no request can change. Pure.

import { SkeinError } from '@skein/contracts';
import { canonicalJson } from '@skein/share';
import type { NetworkState } from './cluster-state';
import { keyOf } from './fields';
import type { NetworkSettings } from './file-format';

const familyOf = (subnet: { cidr: string }) => (subnet.cidr.includes(':') ? 'ipv6' : 'ipv4');

export function demandSameFixedSettings({ record }: NetworkState, wanted: NetworkSettings): void {
  const refuse = (field: string, what: string): never => {
    const message = `Network ${record.name} has ${what}, which cannot change. Follow it in the file, or delete the network first`;
    throw new SkeinError('network_differs', message, { field });
  };
  const { allowOverlap = false, attachable, internal, vni } = record;
  const all = [...record.subnets, ...(wanted.subnets ?? [])];
  const ipv4 = all.some((subnet) => familyOf(subnet) === 'ipv4');
  const ipv6 = all.some((subnet) => familyOf(subnet) === 'ipv6');
  const fixed = { allowOverlap, attachable, internal, vni, ipv4, ipv6 };
  for (const [name, value] of Object.entries(fixed)) {
    const given = wanted[name as keyof typeof fixed] ?? value;
    if (given !== value) refuse(name, `\`${keyOf(name)}: ${value}\``);
  }
  for (const own of record.subnets) {
    const listed = (wanted.subnets ?? []).filter((subnet) => familyOf(subnet) === familyOf(own));
    // A family for which the file lists no subnet has got one from the pools.
    if (listed.length === 0) continue;
    const given =
      listed.find((subnet) => subnet.cidr === own.cidr) ??
      refuse('subnets', `the subnet ${own.cidr}`);
    for (const setting of ['range', 'gateway', 'reserved'] as const) {
      const text = canonicalJson(own[setting]);
      if (canonicalJson(given[setting] ?? own[setting]) !== text)
        refuse('subnets', `in ${own.cidr} the ${setting} ${text}`);
    }
  }
}
