// Late-bound objects: network objects that name Skein's address driver but no network, as `ipam: { driver: skein }` of Compose creates
// them. The engine tells plugins no names, so their pools stand for no network at first. When a container asks for the first address
// of such a pool, the agent finds the object in the engine's list by the pool's subnet, and binds it to its network. Pure.

import { crc32 } from '@skein/basics';
import { addressAt, cidr, containsCidr, formatAddress, parseCidr } from '@skein/ip';
import { driverName, namedNetwork, networkIdLabel, type EngineNetwork } from './network-objects';
import { prefixOf, referenceIn } from './networks';
import { refuse, type Refusal } from '../../containers/networks/refusal';
import type { Binding } from './plugin-state';

/** A pool of a late-bound object. */
export interface LatePool {
  readonly subnet: string;
  /** Tells apart the pools of objects with the same subnet. */
  readonly token: string;
  /** `--ip-range`; empty if there is none. */
  readonly range: string;
}

const idPrefix = 'placeholder:';
/** An object must have a subnet. If the user gives none, it gets a small one of these reserved ranges, which no interface ever uses. */
export const neutralRanges = { ipv4: '240.0.0.0/5', ipv6: '100::/64' } as const;
const neutralLengths = { ipv4: 30, ipv6: 126 } as const;
const neutralSubnets = 2 ** 25;
/** Those of version 0.1.0. */
const formerNeutralSubnets = ['203.0.113.0/24', '2001:db8:5e1::/64'];

export function isLateBound(object: EngineNetwork): boolean {
  if (object.driver !== driverName || object.addressDriver !== driverName || object.configOnly)
    return false;
  return !(networkIdLabel in object.labels) && !referenceIn(object.addressOptions ?? {});
}

/** Each token gives another subnet, so that the subnet identifies the object. */
export function neutralSubnet(family: 'ipv4' | 'ipv6', token: string): string {
  const nth = crc32(new TextEncoder().encode(token)) % neutralSubnets;
  const start = addressAt(cidr(neutralRanges[family]), BigInt(nth) * 4n);
  return `${formatAddress(start)}/${neutralLengths[family]}`;
}

export function isNeutral(subnet: string): boolean {
  if (formerNeutralSubnets.includes(subnet)) return true;
  const parsed = parseCidr(subnet);
  const family = subnet.includes(':') ? 'ipv6' : 'ipv4';
  return (
    parsed.ok &&
    parsed.value.prefixLength === neutralLengths[family] &&
    containsCidr(cidr(neutralRanges[family]), parsed.value)
  );
}

export function latePoolId({ subnet, token, range }: LatePool): string {
  return `${idPrefix}${subnet},${token},${range}`;
}

/** Undefined if this is the id of another kind of pool. */
export function latePoolOf(poolId: string): LatePool | undefined {
  if (!poolId.startsWith(idPrefix)) return undefined;
  const [subnet = '', token = '', range = ''] = poolId.slice(idPrefix.length).split(',');
  return { subnet, token, range };
}

/**
 * The late-bound objects that this pool may belong to, which all stand for the same network. Refuses to guess: the wrong network would
 * give a container the addresses and the neighbors of another application.
 */
export function objectsOfPool(
  poolId: string,
  objects: readonly EngineNetwork[],
  bindings: ReadonlyMap<string, Binding>,
): readonly EngineNetwork[] | Refusal {
  const subnet = latePoolOf(poolId)?.subnet ?? '';
  const withSubnet = objects.filter(({ subnets }) =>
    subnets.some((each) => prefixOf(each.cidr) === subnet),
  );
  const isOtherPool = (id: string): boolean => id !== poolId && latePoolOf(id)?.subnet === subnet;
  const withoutOtherPool = withSubnet.filter(
    ({ id }) => !bindings.get(id)?.pools?.some(isOtherPool),
  );
  const standForOneNetwork = (some: readonly EngineNetwork[]): boolean =>
    new Set(some.map((object) => namedNetwork(object) ?? object.name)).size === 1;
  const found = [withSubnet, withoutOtherPool].find(standForOneNetwork);
  if (found !== undefined) return found;
  if (withSubnet.length === 0)
    return refuse('network_not_found', `No Docker network on this host has the subnet ${subnet}`);
  const names = withSubnet.map(({ name }) => name).join(' and ');
  const message = `The Docker networks ${names} have the same subnet ${subnet}, so Skein cannot tell them apart: give it as the option subnet in driver_opts instead`;
  return refuse('subnet_overlap', message);
}
