// Hosts derive the IPv6 addresses of uplinks and published ports in one range. Earlier releases allow subnets there, so only networks with
// these features are refused. No network can have a subnet in the IPv4 range.

import { SkeinError } from '@skein/errors';
import { cidr, overlaps } from '@skein/ip';
import { hasServiceAddresses, type HostOptions } from '../host-options';

const range = 'fd53:6b65:6970::/48';

interface Network {
  readonly name: string;
  readonly subnets: readonly { readonly cidr: string }[];
}

export function needsReservedRange({ services, outbound, hostAccess }: HostOptions): boolean {
  return hasServiceAddresses({ services }) || outbound === true || hostAccess === true;
}

/** Throws `invalid_request` if a subnet overlaps the range. */
export function demandOutsideReserved({ name, subnets }: Network, field: string): void {
  const subnet = subnets.find((each) => overlaps(cidr(range), cidr(each.cidr)));
  if (subnet === undefined) return;
  const message = `The subnet ${subnet.cidr} of ${name} overlaps ${range}, which is reserved for service addresses, published ports, outbound traffic and host access: use another subnet for these`;
  throw new SkeinError('invalid_request', message, { field });
}
