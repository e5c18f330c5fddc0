// Creates and deletes networks and adds subnets, each as one transaction based on data read before. The transaction compares the table of
// all subnets, the name and the VNI, so only one of two concurrent conflicting changes succeeds.

import { unchanged, unwrittenSince } from '@skein/basics';
import {
  keys,
  maxOperations,
  type AddressRecord,
  type Cause,
  type SubnetRecord,
  type SubnetTable,
} from '@skein/contracts';
import { address, cidr, cidrText, sortableAddress, type Family } from '@skein/ip';
import { familyNames, type FamilyName } from './allocate';
import { type NetworkDirectory } from './directory';
import { findBlockedPrefixes } from './exclusions';
import {
  accept,
  networkActorKind,
  put,
  refuse,
  type NetworkRecord,
  type Operation,
  type Outcome,
  type Plan,
  type Transaction,
  type Versioned,
} from './records';
import {
  chooseSubnet,
  planSubnets,
  type SubnetPools,
  type SubnetSpec,
  type UsedPrefixes,
} from './subnet-plan';

/** Far from the defaults of products on the same port: flannel has 1, Calico 4096 and 4097, and Docker Swarm counts from 4096. */
export const firstVni = 1_000_000;
export const lastVni = 0xffffff;
export const maxSubnets = 16;

export interface NetworkRequest {
  readonly id: string;
  readonly name: string;
  readonly subnets?: readonly SubnetSpec[] | undefined;
  /** Families that need a subnet. Those without one in `subnets` get one from the default pools. Default: the family of the first pool. */
  readonly families?: readonly FamilyName[] | undefined;
  /** The subnets may overlap anything except each other. */
  readonly allowOverlap?: boolean | undefined;
  readonly vni?: number | undefined;
  readonly mtu?: number | undefined;
}

/** `complete` adds the fields of the record that are not decided here. */
export function planNetwork<Whole extends NetworkRecord>(
  wish: NetworkRequest,
  directory: NetworkDirectory,
  context: {
    readonly pools: SubnetPools;
    readonly cause: Cause;
    readonly complete: (part: NetworkRecord) => Whole;
  },
): Outcome<Plan<Whole>> {
  const { cause } = context;
  const subnets = wantedSubnets(wish, directory, context.pools);
  if (!subnets.ok) return subnets;
  const mtuCheck = checkMtu(wish.mtu, subnets.reply, 'mtu');
  if (!mtuCheck.ok) return mtuCheck;
  const vni = chooseVni(wish.vni, directory.vnis);
  if (!vni.ok) return vni;

  const part = {
    id: wish.id,
    name: wish.name,
    vni: vni.reply,
    subnets: subnets.reply,
    ...(wish.allowOverlap === true ? { allowOverlap: true as const } : {}),
    ...(wish.mtu === undefined ? {} : { mtu: wish.mtu }),
  };
  const record = context.complete(part);
  const { id, name } = record;
  return checkSize({
    transaction: {
      compare: [
        unchanged(keys.networkName(name), 0),
        unchanged(keys.vni(record.vni), 0),
        unchanged(keys.network(id), 0),
        unchanged(keys.subnetTable, directory.table.modRevision),
      ],
      success: [
        put(keys.network(id), record),
        put(keys.networkName(name), { networkId: id }),
        put(keys.vni(record.vni), { networkId: id }),
        put(keys.subnetTable, tableWith(directory.table.record, record.subnets, id)),
        ...ownAddresses(record.subnets, id, cause),
      ],
    },
    reply: record,
  });
}

/** Networks that share a container with the one that gets a subnet. Their subnets must not overlap, even with `allowOverlap`. */
export interface SharedContainers {
  readonly networkIds: ReadonlySet<string>;
  /** Networks whose endpoints were checked for this, at this revision. */
  readonly checked: readonly string[];
  readonly revision: number;
}

export function planSubnetAddition<Whole extends NetworkRecord>(
  spec: SubnetSpec,
  network: Versioned<Whole>,
  context: {
    readonly pools: SubnetPools;
    readonly cause: Cause;
    readonly directory: NetworkDirectory;
    readonly sharedContainers?: SharedContainers | undefined;
  },
): Outcome<Plan<Whole>> {
  const { cause, directory, pools, sharedContainers } = context;
  const { id, name, subnets, allowOverlap, mtu } = network.record;
  if (subnets.length >= maxSubnets) {
    const facts = { subnets: subnets.length, limit: maxSubnets };
    return refuse('invalid_request', `${name} already has ${maxSubnets} subnets`, { facts });
  }
  const own = new Set([id, ...(sharedContainers?.networkIds ?? [])]);
  const used = usedPrefixes(directory, pools, { allowOverlap, own });
  const planned = planSubnets([spec], used, {
    network: name,
    field: () => 'subnet',
  });
  if (!planned.ok) return planned;
  const mtuCheck = checkMtu(mtu, planned.reply, 'subnet.cidr');
  if (!mtuCheck.ok) return mtuCheck;
  const record = { ...network.record, subnets: [...subnets, ...planned.reply] };
  return checkSize({
    transaction: {
      compare: [
        unchanged(keys.network(id), network.modRevision),
        unchanged(keys.subnetTable, directory.table.modRevision),
        ...(sharedContainers?.checked ?? []).map((each) =>
          unwrittenSince(keys.endpoints(each), sharedContainers?.revision ?? 0),
        ),
      ],
      success: [
        put(keys.network(id), record),
        put(keys.subnetTable, tableWith(directory.table.record, planned.reply, id)),
        ...ownAddresses(planned.reply, id, cause),
      ],
    },
    reply: record,
  });
}

/**
 * Deletes all keys of the network. Fails if an address or endpoint was written after `revision`, at which the caller found no endpoint that
 * prevents the deletion. The actor's key is deleted too, so that no activation can commit afterwards.
 */
export function planNetworkDeletion(
  network: Versioned<NetworkRecord>,
  { table, revision }: { table: Versioned<SubnetTable>; revision: number },
): Transaction {
  const { id, name, vni } = network.record;
  const spans = [keys.addresses(id), keys.macs(id), keys.endpointNames(id)];
  const remaining = table.record.subnets.filter((subnet) => subnet.networkId !== id);
  return {
    compare: [
      unchanged(keys.network(id), network.modRevision),
      unchanged(keys.subnetTable, table.modRevision),
      unwrittenSince(keys.addresses(id), revision),
      unwrittenSince(keys.endpoints(id), revision),
    ],
    success: [
      ...[
        keys.network(id),
        keys.networkName(name),
        keys.vni(vni),
        keys.actor(networkActorKind, id),
      ].map((key): Operation => ({ type: 'delete', key })),
      ...spans.map((key): Operation => ({ type: 'delete', key, prefix: true })),
      ...keys.contentOf(id).map((range): Operation => ({ type: 'delete', ...range })),
      put(keys.subnetTable, { ...table.record, subnets: remaining }),
    ],
  };
}

function wantedSubnets(
  { name, subnets = [], families, allowOverlap }: NetworkRequest,
  directory: NetworkDirectory,
  pools: SubnetPools,
): Outcome<SubnetRecord[]> {
  const used = usedPrefixes(directory, pools, { allowOverlap });
  const field = (index: number): string => `subnets.${index}`;
  const given = planSubnets(subnets, used, { network: name, field });
  if (!given.ok) return given;
  const has = new Set(given.reply.map((subnet) => cidr(subnet.cidr).family));
  const specs: SubnetSpec[] = [];
  // Even for a network that may overlap others, an unused subnet is chosen.
  const all = usedPrefixes(directory, pools, {});
  for (const family of wantedFamilies(families, subnets.length, pools)) {
    if (has.has(family)) continue;
    const own = given.reply.map((subnet) => ({ cidr: cidr(subnet.cidr), network: name }));
    const chosen = chooseSubnet(pools, { ...all, taken: [...all.taken, ...own] }, family);
    if (!chosen.ok) return chosen;
    specs.push({ cidr: cidrText(chosen.reply) });
  }
  const chosen = planSubnets(specs, all, { network: name, field });
  return chosen.ok ? accept([...given.reply, ...chosen.reply]) : chosen;
}

function wantedFamilies(
  wanted: readonly FamilyName[] | undefined,
  given: number,
  { pools }: SubnetPools,
): readonly Family[] {
  if (wanted !== undefined)
    return ([4, 6] as const).filter((one) => wanted.includes(familyNames[one]));
  return given > 0 ? [] : [pools[0]?.cidr.family ?? 4];
}

/** Linux disables IPv6 on interfaces with a smaller MTU (RFC 8200, section 5). */
const minIpv6Mtu = 1_280;

export function checkMtu(
  mtu: number | undefined,
  subnets: readonly SubnetRecord[],
  field: string,
): Outcome<null> {
  const subnet = subnets.find((each) => cidr(each.cidr).family === 6);
  if (mtu === undefined || mtu >= minIpv6Mtu || subnet === undefined) return accept(null);
  const message = `an MTU of ${mtu} is too small for ${subnet.cidr}: IPv6 needs at least ${minIpv6Mtu}`;
  return refuse('invalid_request', message, { field, facts: { mtu, least: minIpv6Mtu } });
}

/** The prefixes that a new subnet must not overlap. With `allowOverlap`, only the subnets of the networks in `own`. */
function usedPrefixes(
  { table, nameOf, routes = [] }: NetworkDirectory,
  pools: SubnetPools,
  { allowOverlap, own }: { allowOverlap?: boolean | undefined; own?: ReadonlySet<string> },
): UsedPrefixes {
  const rows = table.record.subnets.filter(
    (subnet) => allowOverlap !== true || own?.has(subnet.networkId) === true,
  );
  const taken = rows.map((row) => ({ cidr: cidr(row.cidr), network: nameOf(row.networkId) }));
  const blockedPrefixes =
    allowOverlap === true ? [] : findBlockedPrefixes(table.record, pools, routes);
  return { taken, blockedPrefixes };
}

function chooseVni(wanted: number | undefined, taken: ReadonlySet<number>): Outcome<number> {
  if (wanted !== undefined) {
    if (!taken.has(wanted)) return accept(wanted);
    return refuse('vni_taken', `VNI ${wanted} is in use`, { field: 'vni', facts: { vni: wanted } });
  }
  for (let vni = firstVni; vni <= lastVni; vni += 1) {
    if (!taken.has(vni)) return accept(vni);
  }
  return refuse('vni_taken', 'all VNIs are in use', { facts: { taken: taken.size } });
}

function tableWith(
  table: SubnetTable,
  subnets: readonly SubnetRecord[],
  networkId: string,
): SubnetTable {
  return {
    ...table,
    subnets: [...table.subnets, ...subnets.map(({ cidr: text }) => ({ cidr: text, networkId }))],
  };
}

/** Gateways and reserved addresses are stored like other held addresses, so that one place shows the holder of each. */
function ownAddresses(
  subnets: readonly SubnetRecord[],
  networkId: string,
  cause: Cause,
): Operation[] {
  const hold = (text: string, rest: Pick<AddressRecord, 'kind' | 'reservedAs'>): Operation => {
    const record: AddressRecord = { address: text, networkId, state: 'held', ...rest, cause };
    return put(keys.address(networkId, sortableAddress(address(text))), record);
  };
  return subnets.flatMap((subnet) => [
    hold(subnet.gateway, { kind: 'gateway', reservedAs: 'gateway' }),
    ...Object.entries(subnet.reserved).map(([name, text]) =>
      hold(text, { kind: 'reserved', reservedAs: name }),
    ),
  ]);
}

function checkSize<Reply>(plan: Plan<Reply>): Outcome<Plan<Reply>> {
  const operations = plan.transaction.success.length;
  if (operations <= maxOperations) return accept(plan);
  const facts = { operations, limit: maxOperations };
  const message = 'too many reserved addresses at once';
  return refuse('invalid_request', message, { field: 'subnets', facts });
}
