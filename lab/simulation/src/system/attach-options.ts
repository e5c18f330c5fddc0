// Random options of an attach: some containers request an address, a MAC or a single address family, and some belong to a service.

import { addressAt, cidr, formatAddress, usableCount } from '@skein/ip';
import type { Random } from '../random';
import { networks } from './networks';

export interface AttachOptions {
  readonly addresses?: string[];
  readonly families?: ('ipv4' | 'ipv6')[];
  readonly mac?: string;
  readonly service?: string;
  readonly labels?: Record<string, string>;
}

/** Requested addresses come from the first few of a subnet, so that requests collide. Some of them must not be allocated. */
const wantedAddresses = 12;
const wantedMacs = 6;
const families = ['ipv4', 'ipv6'] as const;

export const services = ['api', 'db', 'my_queue'];
export const tiers = ['front', 'back'];

export function drawService(random: Random): AttachOptions {
  const service = random.chance(0.6) && { service: random.pick(services) };
  return { ...service, ...(random.chance(0.5) && { labels: { tier: random.pick(tiers) } }) };
}

/** Most requests have no options. */
export function drawAttachOptions(random: Random, networkId: string): AttachOptions {
  const subnets = networks.find(({ id }) => id === networkId)?.subnets ?? [];
  const isDual = subnets.some(({ cidr: text }) => text.includes(':'));
  const kind = random.pick(['family', 'address', 'mac', 'none', 'none', 'none', 'none'] as const);
  if (kind === 'family' && isDual) return { families: [random.pick(families)] };
  if (kind === 'address') {
    const subnet = cidr(random.pick(subnets).cidr);
    const last = usableCount(subnet) > wantedAddresses ? wantedAddresses : 7;
    const offset = BigInt(random.between(0, last));
    // Services have the last ones.
    const isFromEnd = subnet.family === 4 && random.chance(0.2);
    const address = formatAddress(
      addressAt(subnet, isFromEnd ? usableCount(subnet) - (offset % 3n) : offset),
    );
    return { addresses: [address] };
  }
  if (kind === 'mac') {
    return { mac: `02:00:00:00:00:0${random.between(1, wantedMacs)}` };
  }
  return {};
}
