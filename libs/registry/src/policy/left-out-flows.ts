// Why `deny` would refuse a flow in spite of the suggested rules. Pure.

import type { LeftOutFlow } from '@skein/contracts';
import { cidr, containsCidr, overlaps, withoutPrefix } from '@skein/ip';
import { prefixOfPeer, type EndpointFact, type Flow, type SharedNetwork } from '@skein/share';

const details = {
  link_local: 'no rule selects a link-local address; let the program use an address of the network',
  unknown_address: 'no endpoint had that address, so no rule selects it',
  no_endpoint: 'one side of a rule must select endpoints, and neither end is one',
  floating_address:
    'the endpoints of that floating address have no service or alias in common; give them one, or allow it by a label that all have',
  no_route:
    "the address is allowed for an endpoint, and under deny other hosts reach it only by a route of the network; add one with 'skein network route add NETWORK PREFIX --via ENDPOINT'",
} as const;

/** A VPN has wider prefixes in place of a default route. With `--outbound` they don't tell where a connection went. */
const widestBehindEndpoint = 8;

type Network = Pick<SharedNetwork, 'routes' | 'outbound'>;
type Endpoint = Pick<EndpointFact, 'addresses' | 'allowedAddresses'>;

/** Hosts know that an endpoint of another host takes outside addresses only if a route leads through it. */
export function unroutedTest(
  { routes = [], outbound }: Network,
  endpoints: readonly Endpoint[],
): (flow: Flow) => boolean {
  const gateways = new Set(routes.map(({ gateway }) => gateway));
  const routed = routes.map(({ prefix }) => cidr(prefix));
  const unrouted = endpoints
    .filter(({ addresses, allowedAddresses = [] }) => {
      const own = [...addresses.map(withoutPrefix), ...allowedAddresses];
      return !own.some((address) => gateways.has(address));
    })
    .flatMap(({ allowedAddresses = [] }) => allowedAddresses.filter((text) => text.includes('/')))
    .map((text) => cidr(text))
    .filter(({ prefixLength }) => outbound !== true || prefixLength >= widestBehindEndpoint);
  return ({ to }) => {
    if (to.kind !== 'outside' || unrouted.length === 0) return false;
    const target = cidr(prefixOfPeer(to));
    return (
      unrouted.some((prefix) => overlaps(prefix, target)) &&
      !routed.some((prefix) => containsCidr(prefix, target))
    );
  };
}

/** For a flow that no rule allows, or that has no route. */
export function withReason(flow: Flow, isUnrouted: boolean): LeftOutFlow {
  const reason = reasonOf(flow, isUnrouted);
  return { ...flow, reason, detail: details[reason] };
}

function reasonOf({ from, to }: Flow, isUnrouted: boolean): keyof typeof details {
  const ends = [from, to];
  if (ends.some(({ kind, name }) => kind === 'unknown' && name.startsWith('fe80:')))
    return 'link_local';
  if (ends.every(({ kind }) => kind === 'outside' || kind === 'host')) return 'no_endpoint';
  if (ends.some(({ kind }) => kind === 'unknown')) return 'unknown_address';
  if (isUnrouted) return 'no_route';
  return ends.some(({ floating }) => floating) ? 'floating_address' : 'unknown_address';
}
