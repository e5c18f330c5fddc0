// Changes of a host's record, and the parts of transactions for them. Pure.

import {
  keys,
  maxTrustedLabels,
  SkeinError,
  type Compare,
  type HostRecord,
  type ParsedRequestOf,
  type RemovedHostRecord,
  type registerHostContract,
  type Operation,
} from '@skein/contracts';
import { put } from '@skein/ipam';
import { canonicalJson } from '@skein/share';
import type { HostEntry } from '../state/entries';

export type Registration = ParsedRequestOf<typeof registerHostContract>;

/** Number of earlier boots that are remembered, to refuse them. */
const maxFormerBoots = 32;

/** The host's record after its registration. `removed` is the record of an earlier removal, if any. */
export function registered(
  { replaces: _, pathMtus: measured, ...registration }: Registration,
  known: HostEntry | undefined,
  removed: RemovedHostRecord | undefined,
  now: number,
): HostRecord {
  const { bootId } = registration;
  const before = known ?? removed;
  const isSameBoot = before?.bootId === bootId;
  const goesOn = known !== undefined && isSameBoot;
  const former = (before?.formerBoots ?? []).filter((each) => each !== bootId);
  if (before !== undefined && !isSameBoot) former.push(before.bootId);
  const kept = known === undefined ? {} : carriedOver(known, registration);
  const pathMtus = measured ?? known?.pathMtus ?? [];
  return {
    ...kept,
    ...registration,
    ...(pathMtus.length > 0 && { pathMtus }),
    epoch: (before?.epoch ?? 0) + (goesOn ? 0 : 1),
    state: 'up',
    since: known?.state === 'up' ? known.since : now,
    ...(former.length === 0 ? {} : { formerBoots: former.slice(-maxFormerBoots) }),
  };
}

function carriedOver(
  known: HostEntry,
  { publicAddress }: Partial<Registration>,
): Partial<HostRecord> {
  const { isDraining, isTrafficDrained, flaps, routes, tunnel } = known;
  const { isRelay, relayDefault, paths, publicPorts, trustedLabels } = known;
  return {
    ...(trustedLabels === undefined ? {} : { trustedLabels }),
    ...(isRelay === undefined ? {} : { isRelay }),
    ...(relayDefault === undefined ? {} : { relayDefault }),
    ...(paths === undefined ? {} : { paths }),
    ...(publicPorts === undefined || publicAddress !== known.publicAddress ? {} : { publicPorts }),
    ...(isDraining === undefined ? {} : { isDraining }),
    ...(isTrafficDrained === undefined ? {} : { isTrafficDrained }),
    ...(flaps === undefined ? {} : { flaps }),
    ...(routes === undefined ? {} : { routes }),
    ...(tunnel === undefined ? {} : { tunnel }),
  };
}

/** Null removes a label. */
export function withTrustedLabels(
  { trustedLabels: before, ...record }: HostRecord,
  changes: Readonly<Record<string, string | null>>,
): HostRecord {
  const labels = Object.entries({ ...before, ...changes }).filter(
    (label): label is [string, string] => label[1] !== null,
  );
  if (labels.length > maxTrustedLabels) {
    const message = `A host can have at most ${maxTrustedLabels} trusted labels`;
    throw new SkeinError('limit_reached', message, { field: 'trustedLabels' });
  }
  return labels.length === 0 ? record : { ...record, trustedLabels: Object.fromEntries(labels) };
}

/** Throws if this boot of the host has ended. */
export function refuseDeadBoot(
  { id, bootId }: Registration,
  before: Pick<HostRecord, 'formerBoots'> | undefined,
): void {
  if (before?.formerBoots?.includes(bootId) !== true) return;
  const message =
    `Another machine has taken the place of host ${id}. The containers here keep their ` +
    "interfaces, but other hosts no longer reach them. Run 'skein leave --force' on the machine " +
    'that is a copy. If this one is the original, then reboot it';
  throw new SkeinError('boot_replaced', message, { field: 'bootId', facts: { host: id, bootId } });
}

/**
 * Invariant (P3): throws if another boot is registered and this request does not name it. A request may be processed late, when its own
 * boot has ended and the next one is registered. A boot that names the registered one was alive after that registration.
 */
export function refuseUnconfirmed(
  { id, bootId, replaces }: Registration,
  known: Pick<HostRecord, 'bootId'> | undefined,
): void {
  if (known === undefined || known.bootId === bootId || known.bootId === replaces) return;
  const message = `Host ${id} is registered with another boot: the agent must name the boot that it replaces`;
  const facts = { host: id, registered: known.bootId };
  throw new SkeinError('boot_unconfirmed', message, { field: 'replaces', facts });
}

/**
 * Whether nothing shows that the registered boot has ended. A machine runs one boot at a time, and
 * an address leads to one machine. So a new boot with either of them is a reboot.
 */
export function mayBeCopy(registration: Registration, known: HostRecord): boolean {
  const { bootId, machine, vtep, publicAddress } = registration;
  const isOtherMachine = known.machine !== undefined && known.machine !== machine;
  const isElsewhere = known.vtep !== vtep || known.publicAddress !== publicAddress;
  return known.bootId !== bootId && isOtherMachine && isElsewhere;
}

export function copyRefusal({ id, vtep, state }: HostRecord): SkeinError {
  const reason = state === 'up' ? 'is up' : 'may still run containers';
  const message =
    `Host ${id} ${reason} on another machine, at ${vtep}. If this machine is a copy, run ` +
    "'skein leave --force' here, and join with another --host-id. If it replaces the other " +
    `machine, shut that down, wait until ${id} is down, and repeat 'skein join'. If the other ` +
    `machine is lost, run 'skein host remove ${id}' on a manager, and join with a new token`;
  return new SkeinError('host_conflict', message, { field: 'machine', facts: { host: id, vtep } });
}

/** Throws if the host was removed while it was running and has not been readmitted. */
export function refuseRemoved(
  { id, bootId }: Pick<Registration, 'id' | 'bootId'>,
  removed: RemovedHostRecord | undefined,
): void {
  if (removed === undefined || removed.isReadmitted === true || removed.bootId !== bootId) return;
  const message =
    `Host ${id} was removed, and its endpoints were released: restart the machine, or stop its ` +
    `containers and run 'skein host readmit ${id}' on a manager. Then let it join again`;
  const { epoch } = removed;
  const { at: removedAt } = removed.removed;
  const facts = { host: id, bootId, epoch, removedAt };
  throw new SkeinError('host_removed', message, { field: 'id', facts });
}

export function recordOf({ revision: _, ...record }: HostEntry): HostRecord {
  return record;
}

export function isSameRecord(one: HostRecord, other: HostRecord): boolean {
  return canonicalJson(one) === canonicalJson(other);
}

export function putHost(record: HostRecord): Operation {
  return put(keys.host(record.id), record);
}

export function unchanged(entry: HostEntry): Compare {
  const key = keys.host(entry.id);
  return { key, target: 'modRevision', operator: '=', value: entry.revision };
}

export function absent(key: string): Compare {
  return { key, target: 'version', operator: '=', value: 0 };
}
