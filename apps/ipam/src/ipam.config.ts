// Environment variables of ipam. The field `ipamRestMs` is SKEIN_IPAM_REST_MS, and so on.

import { parseCidr, subnetCount, type Cidr } from '@skein/ip';
import { defaultPools, type SubnetPools } from '@skein/ipam';
import { commaList, wholeNumber } from '@skein/service-boot';
import { idSchema } from '@skein/contracts';
import * as z from 'zod';

const cidrList = commaList().transform((list, context): Cidr[] =>
  list.flatMap((text) => {
    const result = parseCidr(text);
    if (result.ok) return [result.value];
    context.addIssue({ code: 'custom', message: result.message });
    return [];
  }),
);

/** `10.0.0.0/8:24`: a prefix, and the length of the subnets into which it is divided. */
const poolList = commaList().transform((list, context) =>
  list.flatMap((text) => {
    const [, prefix = '', length = ''] = /^(.+\/\d+):(\d+)$/.exec(text) ?? [];
    const result = parseCidr(prefix);
    const prefixLength = Number(length);
    if (result.ok && subnetCount(result.value, prefixLength) > 0n) {
      return [{ cidr: result.value, prefixLength }];
    }
    const message = `'${text}' is not a pool: expected a value such as 10.0.0.0/8:24`;
    context.addIssue({ code: 'custom', message });
    return [];
  }),
);

export const ipamConfigSchema = z.object({
  replicaId: idSchema,
  ipamPools: poolList.transform((pools) => (pools.length === 0 ? defaultPools.pools : pools)),
  /** Comes before the built-in pools. `skein init` sets it, so that `ipamPools` is left to the operator. */
  ipamFirstPool: poolList,
  /** Prefixes of the site that no network may use. */
  ipamExcluded: cidrList,
  /** How long a released address rests before it is given to another endpoint. */
  ipamRestMs: wholeNumber({ min: 0, max: 86_400_000 }).default(30_000),
  /** Lease of an activation. After a replica fails, its networks wait this long for another one at most. */
  ipamActivationTtlMs: wholeNumber({ min: 500, max: 60_000 }).default(2_500),
});
export type IpamConfig = Readonly<z.output<typeof ipamConfigSchema>>;

export function poolsOf({ ipamPools, ipamFirstPool }: IpamConfig): SubnetPools['pools'] {
  return ipamPools === defaultPools.pools ? [...ipamFirstPool, ...ipamPools] : ipamPools;
}
