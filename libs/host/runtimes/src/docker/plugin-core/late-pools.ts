// The address driver's answers for the pools of late-bound objects. The engine does not check that an address is inside its pool, so a
// container gets one of the network's real subnet.

import { addressAt, cidrSize, formatAddress, parseCidr } from '@skein/ip';
import { reply, type Action } from './actions';
import type { CallContext } from './call-context';
import { latePoolId, neutralRanges, neutralSubnet, type LatePool } from './late-binding';
import { validAddress } from '../../containers/networks/declarations';
import { isVersion6, prefixOf, rangeIn, subnetOf, type Pool } from './networks';
import { refuse } from '../../containers/networks/refusal';
import type { CallOf } from './protocol';

/** An engine before 27 asks for another pool as long as the host has a route to the one that it has got. */
const maxOffers = 100;

export function requestLatePool(
  body: CallOf<'IpamDriver.RequestPool'>,
  { newId: token, lateSubnets, offeredSubnets }: CallContext,
): Action {
  const family = body.V6 ? 'ipv6' : 'ipv4';
  const subnet = body.Pool === '' ? neutralSubnet(family, token) : prefixOf(body.Pool);
  if (subnet === undefined) return refuse('invalid_request', `invalid subnet '${body.Pool}'`);
  const range = body.SubPool === '' ? '' : rangeIn({ cidr: subnet }, body.SubPool);
  if (range === undefined) {
    const message = `--ip-range ${body.SubPool} is outside the subnet ${subnet}`;
    return refuse('address_outside_subnet', message);
  }
  if (offeredSubnets.size >= maxOffers) {
    offeredSubnets.clear();
    const message = `this host has a route to ${neutralRanges[family]}, so Docker requires a subnet: add --subnet, or config in ipam`;
    return refuse('subnet_overlap', message);
  }
  (body.Pool === '' ? offeredSubnets : lateSubnets).add(subnet);
  return reply({ PoolID: latePoolId({ subnet, token, range }), Pool: subnet, Data: {} });
}

/** The gateway or a reserved address of the object. The network's own are compared when it is declared. */
export function objectAddress({ subnet }: LatePool, wanted: string): Action {
  const parsed = parseCidr(subnet);
  if (!parsed.ok || cidrSize(parsed.value) < 4n)
    return refuse('invalid_request', 'the subnet is too small');
  const plain = validAddress(wanted) ?? formatAddress(addressAt(parsed.value, 1n));
  return reply({ Address: `${plain}/${parsed.value.prefixLength}`, Data: {} });
}

/** The subnet of a network that the pool stands for, or what must be done to know it. */
export function boundPool(poolId: string, late: LatePool, known: CallContext): Pool | Action {
  const id = known.pluginState.networkOfPool(poolId);
  const network = id === undefined ? undefined : known.find(id);
  if (network === undefined)
    return id !== undefined && !known.isFresh ? { kind: 'ask' } : { kind: 'bindPool', poolId };
  const given = subnetOf(network, late.subnet);
  if (given !== undefined) return { network, subnet: given, range: late.range || undefined };
  const isV6 = late.subnet.includes(':');
  const subnet = network.subnets.find((each) => isVersion6(each) === isV6);
  if (subnet !== undefined) return { network, subnet };
  const version = isV6 ? 6 : 4;
  const message = `network ${network.name} has no IPv${version} subnet: set enable_ipv${version} to false for the Docker network`;
  return refuse('address_outside_subnet', message);
}
