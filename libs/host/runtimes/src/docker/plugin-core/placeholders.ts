// Placeholders: network objects that a user has created with the driver alone, as Compose does. The engine allocates their addresses
// itself, the same ones on each host, and does not tell the plugin their names. So the agent declares the network afterwards, and
// replaces the object by one that gets its addresses from Skein. Pure.

import { dockerNetworkLabel } from '@skein/contracts';
import { addressAt, cidr, containsCidr, formatAddress, parseCidr } from '@skein/ip';
import { declarationOf, networkNameOf, validAddress } from '../../containers/networks/declarations';
import type {
  Declaration,
  EngineSubnet,
  WantedNetwork,
} from '../../containers/networks/declarations';
import { keptLabel } from '../../containers/networks/network-plan';
import { isNeutral } from './late-binding';
import {
  driverName,
  namedNetwork,
  networkIdLabel,
  objectOf,
  type EngineNetwork,
} from './network-objects';
import type { NetworkObject } from './object-body';
import { readOptions } from '../../containers/networks/network-options';
import { isInside } from './networks';
import type { Refusal } from '../../containers/networks/refusal';

/** A prefix that an engine cuts into subnets of this prefix length. */
export interface EnginePool {
  readonly base: string;
  readonly size: number;
}

export interface PlaceholderEngine {
  readonly pools: readonly EnginePool[];
  /** Since 29, an engine lists the gateway that it has chosen also for a subnet that the user gave. */
  readonly listsEveryGateway: boolean;
}

const builtInPools: readonly EnginePool[] = [
  { base: '172.16.0.0/12', size: 16 },
  { base: '192.168.0.0/16', size: 20 },
];
const composeLabel = 'com.docker.compose.project';

export function isPlaceholder(object: EngineNetwork): boolean {
  return object.driver === driverName && object.addressDriver !== driverName && !object.configOnly;
}

/** Whether an engine could have chosen this subnet. It does not say so. */
export function isOfEnginePools(text: string, pools: readonly EnginePool[] = []): boolean {
  const parsed = parseCidr(text);
  if (!parsed.ok) return false;
  // Since 27, engines take IPv6 subnets from a random prefix. People choose ones that they can remember.
  if (/^fd[0-9a-f]{2}(:[0-9a-f]{3,4}){2}:([0-9a-f]{1,2}:)?:\/64$/.test(text)) return true;
  return [...builtInPools, ...pools].some(
    ({ base, size }) =>
      parsed.value.prefixLength === size && containsCidr(cidr(base), parsed.value),
  );
}

/** The network that a placeholder or a late-bound object stands for. Unless an option names it, it is named after the object and goes with its last user. `fixedAddresses`: those that its containers ask for. */
export function declarationFor(
  object: EngineNetwork,
  { pools, listsEveryGateway }: PlaceholderEngine,
  fixedAddresses: readonly string[] = [],
): Declaration | Refusal {
  const read = readOptions(object.options);
  if ('kind' in read) return read;
  const named = namedNetwork(object);
  const declaration = declarationOf(named ?? networkNameOf(object.name), read.options, {
    internal: object.internal,
    subnets: object.subnets
      .filter((subnet) =>
        object.addressDriver === object.driver
          ? !isNeutral(subnet.cidr)
          : isChosenByUser(subnet, pools, fixedAddresses),
      )
      .map((subnet) =>
        listsEveryGateway && hasDefaultGateway(subnet) ? { ...subnet, gateway: undefined } : subnet,
      ),
    isIpv6: object.subnets.some((subnet) => subnet.cidr.includes(':')),
    isIpv4: object.subnets.some((subnet) => !subnet.cidr.includes(':')),
  });
  if (named !== undefined) return declaration;
  return { ...declaration, labels: { ...declaration.labels, [dockerNetworkLabel]: object.name } };
}

/** Compose compares labels and options with its file, so they stay as they are. */
export function replacementOf(object: EngineNetwork, network: WantedNetwork): NetworkObject {
  const wanted = objectOf(network);
  const isKept = namedNetwork(object) !== undefined && !(composeLabel in object.labels);
  const Config = wanted.IPAM.Config.map((subnet) => {
    const IPRange = object.subnets.find((each) => each.cidr === subnet.Subnet)?.range;
    return IPRange === undefined ? subnet : { ...subnet, IPRange };
  });
  return {
    ...wanted,
    Name: object.name,
    Internal: network.internal || object.internal,
    Options: object.options,
    Labels: {
      ...object.labels,
      ...(isKept && { ...network.labels, [keptLabel]: network.id }),
      [networkIdLabel]: network.id,
    },
    IPAM: { ...wanted.IPAM, Options: object.addressOptions ?? {}, Config },
  };
}

/** An engine shows the default gateway with each subnet that it has chosen. Nobody can ask for an address in such a subnet beforehand. */
function isChosenByUser(
  subnet: EngineSubnet,
  pools: readonly EnginePool[],
  fixedAddresses: readonly string[],
): boolean {
  const hasMore = subnet.range !== undefined || Object.keys(subnet.reserved ?? {}).length > 0;
  if (hasMore || !isOfEnginePools(subnet.cidr, pools)) return true;
  return !hasDefaultGateway(subnet) || fixedAddresses.some((plain) => isInside(subnet, plain));
}

/** An engine takes the first address of the range, but not the subnet's own. */
function hasDefaultGateway({ cidr: text, range = text, gateway = '' }: EngineSubnet): boolean {
  const [subnet, first] = [cidr(text), formatAddress(addressAt(cidr(range), 0n))];
  const isAtStart = first === formatAddress(addressAt(subnet, 0n));
  return validAddress(gateway) === (isAtStart ? formatAddress(addressAt(subnet, 1n)) : first);
}
