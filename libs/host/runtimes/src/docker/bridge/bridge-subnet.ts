// Keeps Docker's own bridge out of Skein's subnets. Docker creates that bridge for the first
// container that needs it, with the first subnet of its pools that the host has no route to. It
// does not know Skein's subnets, and can't start a container whose two subnets overlap.

import { dockerBridge } from '@skein/dataplane';
import { cidr, cidrText, overlaps, parseCidr, subnetAt, subnetCount, type Cidr } from '@skein/ip';
import type { EngineApi, EngineInfo } from '../engine-api';
import type { EngineNetwork } from '../plugin-core';

type Pools = EngineInfo['pools'];

/** Docker's pools if `default-address-pools` is not set. */
const builtInPools: Pools = [
  { base: '172.17.0.0/16', size: 16 },
  { base: '172.18.0.0/15', size: 16 },
  { base: '172.20.0.0/14', size: 16 },
  { base: '172.24.0.0/13', size: 16 },
  { base: '192.168.0.0/16', size: 20 },
];

/**
 * Creates the bridge as Docker would, if it is missing and Docker might choose one of `subnets`.
 */
export async function createBridgeApart(
  api: Pick<EngineApi, 'createNetwork'>,
  networks: readonly EngineNetwork[],
  configured: Pools,
  subnets: readonly string[],
  hostRoutes: () => Promise<readonly string[] | null>,
): Promise<void> {
  const pools = configured.length > 0 ? configured : builtInPools;
  if (!pools.some(({ base }) => overlapsAny(cidr(base), subnets))) return;
  if (networks.some(({ name }) => name === dockerBridge)) return;
  const ofDocker = networks.flatMap((network) => network.subnets.map((subnet) => subnet.cidr));
  const free = firstFree(pools, [...subnets, ...ofDocker, ...((await hostRoutes()) ?? [])]);
  if (free === undefined) throw new Error("Docker's address pools have no free subnet");
  await api.createNetwork({
    Name: dockerBridge,
    CheckDuplicate: true,
    Driver: 'bridge',
    Internal: false,
    EnableIPv4: true,
    EnableIPv6: false,
    Options: {
      'com.docker.network.bridge.name': dockerBridge,
      'com.docker.network.bridge.enable_icc': 'false',
      'com.docker.network.bridge.enable_ip_masquerade': 'true',
    },
    Labels: {},
    IPAM: { Driver: 'default', Options: {}, Config: [{ Subnet: cidrText(free), Gateway: '' }] },
  });
}

function firstFree(pools: Pools, taken: readonly string[]): Cidr | undefined {
  for (const { base, size } of pools.filter((pool) => !pool.base.includes(':'))) {
    for (let index = 0n; index < subnetCount(cidr(base), size); index += 1n) {
      const subnet = subnetAt(cidr(base), { prefixLength: size, index });
      if (!overlapsAny(subnet, taken)) return subnet;
    }
  }
  return undefined;
}

function overlapsAny(prefix: Cidr, texts: readonly string[]): boolean {
  return texts.map(parseCidr).some((parsed) => parsed.ok && overlaps(prefix, parsed.value));
}
