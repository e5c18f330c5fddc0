// The networks that the plugin knows, the engine's address pools, and the comparison of an engine's network object with its network.

import {
  address,
  cidr,
  cidrAround,
  cidrText,
  contains,
  containsCidr,
  formatAddress,
  parseAddress,
  parsePrefixedAddress,
} from '@skein/ip';
import { validAddress, type KnownNetwork } from '../../containers/networks/declarations';
import { networkOptions } from '../../containers/networks/network-options';
import { refuse, type Refusal } from '../../containers/networks/refusal';
import { addressSpace } from './fixed-replies';
import type { CallOf, PoolData } from './protocol';

export type Subnet = KnownNetwork['subnets'][number];

/** By name or id. */
export type FindNetwork = (reference: string) => KnownNetwork | undefined;

export function referenceIn(options: Readonly<Record<string, unknown>>): string | undefined {
  for (const name of networkOptions) {
    const value = options[name];
    if (typeof value === 'string' && value !== '') return value;
  }
  return undefined;
}

/**
 * The first option that would have no effect, if there is one. Options that the engine adds or handles itself begin with
 * `com.docker.network.`.
 */
export function unsupportedOption(
  options: Readonly<Record<string, unknown>>,
  isOfEngine = (name: string): boolean => name.startsWith('com.docker.network.'),
): string | undefined {
  const known: readonly string[] = networkOptions;
  return Object.keys(options).find((name) => !known.includes(name) && !isOfEngine(name));
}

/** The `-o` pairs of a network object. */
export function genericOptions(options: CallOf<'NetworkDriver.CreateNetwork'>['Options']) {
  const generic = options['com.docker.network.generic'];
  return typeof generic === 'object' && generic !== null
    ? (generic as Readonly<Record<string, unknown>>)
    : {};
}

/** The id contains everything that later calls need, since the engine sends nothing else about the pool. */
export function poolIdOf({ network, subnet, range }: Pool): string {
  return [network.id, subnet.cidr, ...(range === undefined ? [] : [range])].join('/');
}

export interface Pool {
  readonly network: KnownNetwork;
  readonly subnet: Subnet;
  /** `--ip-range`: the part of the subnet that addresses are chosen from, unless the engine names one. */
  readonly range?: string | undefined;
}

/** The id of the network in a pool id; undefined if the text is not a pool id of this plugin. */
export function networkIdOf(poolId: string): string | undefined {
  const at = poolId.indexOf('/');
  return at < 1 ? undefined : poolId.slice(0, at);
}

export function poolOf(poolId: string, find: FindNetwork): Pool | Refusal {
  const id = networkIdOf(poolId);
  const network = id === undefined ? undefined : find(id);
  const subnet = network?.subnets.find((each) => `${poolId}/`.startsWith(`${id}/${each.cidr}/`));
  if (network !== undefined && subnet !== undefined) {
    const range = poolId.slice(`${id}/${subnet.cidr}/`.length);
    return { network, subnet, ...(range === '' ? {} : { range }) };
  }
  const message = `Address pool '${poolId}' not found or not available on this host`;
  return refuse('network_not_found', message);
}

export function subnetOf(network: KnownNetwork, poolText: string): Subnet | undefined {
  const wanted = prefixOf(poolText);
  return network.subnets.find((each) => cidrText(cidr(each.cidr)) === wanted);
}

/** A prefix in canonical form. Engines accept `10.1.0.1/24` for `10.1.0.0/24`. Undefined if it is invalid. */
export function prefixOf(text: string): string | undefined {
  const parsed = parsePrefixedAddress(text);
  if (!parsed.ok) return undefined;
  return cidrText(cidrAround(parsed.value.address, parsed.value.prefixLength));
}

export function isVersion6({ cidr: text }: Subnet): boolean {
  return text.includes(':');
}

export function isInside({ cidr: text }: Pick<Subnet, 'cidr'>, plain: string): boolean {
  const parsed = parseAddress(plain);
  return parsed.ok && contains(cidr(text), parsed.value);
}

/** The value of `--ip-range` in canonical form. Undefined if it is not inside the subnet. */
export function rangeIn(
  { cidr: text }: Pick<Subnet, 'cidr'>,
  rangeText: string,
): string | undefined {
  const range = prefixOf(rangeText);
  return range !== undefined && containsCidr(cidr(text), cidr(range)) ? range : undefined;
}

export function withPrefix({ cidr: text }: Subnet, plain: string): string {
  return `${plain}/${cidr(text).prefixLength}`;
}

/** The first difference between the engine's object and the network, or null. */
export function differenceOf(network: KnownNetwork, data: readonly PoolData[]): string | null {
  for (const { Pool: pool, Gateway: gateway, AuxAddresses } of data) {
    const subnet = subnetOf(network, pool);
    const has = network.subnets.map((each) => each.cidr).join(', ');
    if (subnet === undefined) return `Network ${network.name} has the subnet ${has}, not ${pool}`;
    const given = validAddress(gateway);
    if (given !== undefined && given !== formatAddress(address(subnet.gateway)))
      return `Network ${network.name} has the gateway ${subnet.gateway}, not ${given}`;
    const kept = [subnet.gateway, ...Object.values(subnet.reserved)].map(validAddress);
    const other = Object.values(AuxAddresses).find((text) => !kept.includes(validAddress(text)));
    if (other !== undefined)
      return `Address ${validAddress(other)} is not reserved on network ${network.name}`;
  }
  return null;
}

/** Whether this plugin is the address driver of the pool. */
export function isOwnPool({ AddressSpace }: PoolData): boolean {
  return AddressSpace === addressSpace;
}
