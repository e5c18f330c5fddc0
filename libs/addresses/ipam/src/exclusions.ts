// Prefixes that no network may use: from the configuration, from the store, and routes of hosts. Adding one is a transaction that compares
// the table of all subnets, so that no network gets the prefix at the same time.

import { unchanged } from '@skein/basics';
import { keys, type Cause, type SubnetTable } from '@skein/contracts';
import { cidr, cidrText, overlaps, parseCidr } from '@skein/ip';
import { type HostRoute, type NetworkDirectory } from './directory';
import {
  accept,
  put,
  refuse,
  type Exclusion,
  type Outcome,
  type Plan,
  type Versioned,
} from './records';
import { type BlockedPrefix, type SubnetPools } from './subnet-plan';

export const maxExclusions = 256;

export function findBlockedPrefixes(
  { excluded = [] }: SubnetTable,
  pools: SubnetPools,
  routes: readonly HostRoute[],
): BlockedPrefix[] {
  return [
    ...pools.excluded.map((one) => ({
      cidr: one,
      code: 'subnet_excluded' as const,
      description: 'is excluded by ipam’s configuration',
      facts: { excludedBy: 'configuration' },
    })),
    ...excluded.map((one) => ({
      cidr: cidr(one.cidr),
      code: 'subnet_excluded' as const,
      description: one.reason === undefined ? 'is excluded' : `is excluded: ${one.reason}`,
      facts: { excludedBy: 'store', reason: one.reason, since: one.created.at },
    })),
    ...routes.map((route) => ({
      cidr: route.cidr,
      code: 'subnet_routed' as const,
      description: `host ${route.host} routes`,
      facts: { host: route.host },
    })),
  ];
}

/** Idempotent: updates the reason of an existing exclusion. Refused if the prefix overlaps a network. */
export function planExclusion(
  request: { readonly cidr: string; readonly reason?: string | undefined },
  { table, nameOf }: NetworkDirectory,
  cause: Cause,
): Outcome<Plan<Exclusion>> {
  const parsed = parseCidr(request.cidr);
  if (!parsed.ok) {
    const facts = { cidr: request.cidr, reason: parsed.reason };
    return refuse('subnet_malformed', parsed.message, { field: 'cidr', facts });
  }
  const text = cidrText(parsed.value);
  const used = table.record.subnets.find((one) => overlaps(cidr(one.cidr), parsed.value));
  if (used !== undefined) {
    const network = nameOf(used.networkId);
    const facts = { cidr: text, overlaps: used.cidr, network };
    const message = `${text} overlaps ${used.cidr} of network ${network}`;
    return refuse('subnet_overlap', message, { field: 'cidr', facts });
  }
  const others = (table.record.excluded ?? []).filter((one) => one.cidr !== text);
  if (others.length >= maxExclusions) {
    const facts = { limit: maxExclusions };
    return refuse('invalid_request', `${maxExclusions} prefixes are already excluded`, { facts });
  }
  const { reason } = request;
  const exclusion = { cidr: text, ...(reason === undefined ? {} : { reason }), created: cause };
  return accept(rewrite([...others, exclusion], exclusion, table));
}

/** Returns null if the store does not exclude the prefix. */
export function planInclusion(text: string, table: Versioned<SubnetTable>): Plan<Exclusion> | null {
  const parsed = parseCidr(text);
  const name = parsed.ok ? cidrText(parsed.value) : text;
  const { excluded = [] } = table.record;
  const exclusion = excluded.find((one) => one.cidr === name);
  if (exclusion === undefined) return null;
  const others = excluded.filter((one) => one !== exclusion);
  return rewrite(others, exclusion, table);
}

function rewrite(
  excluded: readonly Exclusion[],
  reply: Exclusion,
  table: Versioned<SubnetTable>,
): Plan<Exclusion> {
  const { excluded: _, ...rest } = table.record;
  const record = excluded.length === 0 ? rest : { ...rest, excluded };
  const compare = [unchanged(keys.subnetTable, table.modRevision)];
  return { transaction: { compare, success: [put(keys.subnetTable, record)] }, reply };
}
