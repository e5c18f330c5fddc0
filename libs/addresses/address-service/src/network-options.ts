// Decides which options a network gets: when it is created, from the cluster's defaults, and when it is changed.

import { unchanged } from '@skein/basics';
import {
  demandRevision,
  demandWithin,
  jsonBytes,
  keys,
  SkeinError,
  type changeNetworkContract,
  type networkDefaultsContract,
  type NetworkRecord,
  type NetworkSpec,
  type ParsedRequestOf,
} from '@skein/contracts';
import { checkMtu, put, type Plan, type Versioned } from '@skein/ipam';
import {
  canonicalJson,
  demandOutsideReserved,
  hasPolicy,
  needsReservedRange,
  optionsOff,
  sharedOptionsOf,
  withOptions,
} from '@skein/share';
import type { HostOptions } from '@skein/share';
import { replyOrThrow } from '@skein/store';
import { parseValue } from '@skein/store-client';
import type { Reading } from './host-demands';
import { changedRoutes, demandFitForEgress, merged } from './network-routes';

export async function readDefaults({ store, options }: Reading): Promise<Versioned<HostOptions>> {
  const kv = await store.get(keys.networkDefaults, options);
  return { record: kv ? parseValue<HostOptions>(kv) : {}, modRevision: kv?.modRevision ?? 0 };
}

/** The reply has every option. */
export function planDefaults(
  { record, modRevision }: Versioned<HostOptions>,
  { change, ifRevisions }: ParsedRequestOf<typeof networkDefaultsContract>,
): Plan<HostOptions> {
  demandRevision(modRevision, ifRevisions);
  const wanted = { ...record, ...change };
  // Only an operator turns it off by name, and hosts with public addresses then talk in clear.
  const after = {
    ...sharedOptionsOf(wanted),
    ...(wanted.encrypted === false && { encrypted: false }),
  };
  const plan = replacing(keys.networkDefaults, { record, modRevision }, after);
  return { ...plan, reply: { ...optionsOff, ...after } };
}

/** A given option wins over the default, also one that is off. */
export function optionsOfNew(spec: NetworkSpec, defaults: HostOptions): HostOptions {
  demandCompatible(spec);
  const options = { ...defaults, ...(spec.internal && { outbound: false }), ...spec };
  return {
    ...options,
    confined: spec.confined ?? (defaults.confined === true || hasPolicy(options)),
  };
}

export function planChange(
  network: Versioned<NetworkRecord>,
  { change, ifRevisions, isFenceProgrammed }: ParsedRequestOf<typeof changeNetworkContract>,
): Plan<NetworkRecord> {
  demandRevision(network.modRevision, ifRevisions);
  const { mtu: formerMtu, isFencePending: wasPending, ...former } = network.record;
  const { routes: _routes, egressRoutes: _egressRoutes, ...before } = former;
  const { mtu = formerMtu, onHostLoss = wasPending ? 'fence' : before.onHostLoss } = change;
  // Invariant (P1): addresses of a lost host are freed only in a network whose hosts all have the guard.
  const isPending = onHostLoss === 'fence' && before.onHostLoss !== 'fence' && !isFenceProgrammed;
  // A network that got its policy in an older release stays as it is until that policy changes.
  const isPolicyNew = hasPolicy(change) && change.policy !== before.policy;
  const isEgressNew = Object.values(change.egressRoutes ?? {}).some((route) => route !== null);
  const { confined = isPolicyNew || isEgressNew || before.confined } = change;
  const options = {
    ...before,
    ...change,
    confined,
    onHostLoss: isPending ? 'keep' : onHostLoss,
  } as const;
  const after: NetworkRecord = {
    ...withOptions(before, options),
    ...encryptionAfter(network.record, change.encrypted),
    labels: merged(before.labels, change.labels),
    ...(typeof mtu === 'number' && { mtu }),
    ...changedRoutes(network.record, change),
    ...(isPending && { isFencePending: true }),
  };
  demandCompatible(after);
  demandFitForEgress(after);
  if (needsReservedRange(after)) demandOutsideReserved(after, 'network');
  if (change.mtu !== undefined) replyOrThrow(checkMtu(after.mtu, after.subnets, 'mtu'));
  if (change.labels !== undefined) demandSmall(after.labels);
  return { ...replacing(keys.network(after.id), network, after), reply: after };
}

/** The first stage of a change. The registry begins the others. A change that is reversed turns round in its stage. */
function encryptionAfter(before: NetworkRecord, wanted = before.encrypted): Partial<NetworkRecord> {
  const { encrypted, encryptionStage: stage, timesDecrypted = 0 } = before;
  if (wanted === encrypted) return {};
  if (wanted) return { encryptionStage: stage ?? 'preparing' };
  const encryptionStage = stage === 'preparing' ? stage : 'moving';
  return { encryptionStage, encryptedSince: undefined, timesDecrypted: timesDecrypted + 1 };
}

export function demandSmall(labels: NetworkRecord['labels']): void {
  const message = 'The labels are too large';
  demandWithin('recordLabelBytes', jsonBytes(labels), { field: 'labels', message });
}

function demandCompatible(network: Pick<NetworkSpec, 'name' | 'internal' | 'outbound'>): void {
  if (!network.internal || network.outbound !== true) return;
  const message = `Network ${network.name} cannot be both internal and outbound: an internal network never reaches the outside`;
  throw new SkeinError('invalid_request', message, { field: 'outbound' });
}

/** With `unchangedAt`, the record's revision, if there is nothing to write. */
function replacing(key: string, before: Versioned<object>, after: object) {
  const isSame = canonicalJson(before.record) === canonicalJson(after);
  const transaction = { compare: [unchanged(key, before.modRevision)], success: [put(key, after)] };
  return { transaction, ...(isSame && { unchangedAt: before.modRevision }) };
}
