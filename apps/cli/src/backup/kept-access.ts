// Removes from a backup the tokens, hosts, devices and trusted labels that were revoked or removed
// after it was made (P13). Pure.

import {
  keys,
  type AccessRecord,
  type EndpointRecord,
  type HostIdentityRecord,
  type HostRecord,
  type JoinTokenRecord,
  type NetworkRecord,
  type RemovedHostRecord,
  type VouchedRecord,
} from '@skein/contracts';
import { revokedAt } from '@skein/share';
import {
  put,
  remove,
  valueAt,
  valuesBelow,
  type Correction,
  type Records,
} from './restore-records';

export function keptAccess(backup: Records, today: Records): Correction[] {
  const parts = [
    tokens,
    joinTokens,
    identities,
    removedHosts,
    trustedLabels,
    devices,
    vouchedEndpoints,
    alerts,
  ];
  return parts.flatMap((part) => part(backup, today));
}

function tokens(backup: Records, today: Records): Correction[] {
  return valuesBelow<AccessRecord>(backup, keys.accessTokens)
    .filter(({ id }) => !today.has(keys.accessToken(id)))
    .flatMap(({ id, name }) => [
      { write: remove(keys.accessToken(id)), texts: [`token ${name} (${id})`] },
      { write: remove(keys.accessUse(id)) },
    ]);
}

/** The cluster keeps its present receivers, so that a former one gets no message again. */
function alerts(backup: Records, today: Records): Correction[] {
  const namesIn = (records: Records): string[] =>
    valuesBelow<{ name: string }>(records, keys.alerts).map(({ name }) => name);
  const removed = namesIn(backup).filter((name) => !today.has(keys.alert(name)));
  return [
    ...removed.map((name) => ({ write: remove(keys.alert(name)), texts: [`alert ${name}`] })),
    ...namesIn(today).map((name) => ({
      write: put(keys.alert(name), valueAt<object>(today, keys.alert(name))!),
    })),
  ];
}

/** A token of the configuration is usable while the store has no record of it, so none is deleted. */
function joinTokens(backup: Records, today: Records): Correction[] {
  const ended = valuesBelow<JoinTokenRecord>(backup, keys.joinTokens).flatMap((before) => {
    const key = keys.joinToken(before.id);
    const isConfigured = before.created.request === 'configuration';
    const now = valueAt<JoinTokenRecord>(today, key);
    if (now === undefined && isConfigured) return [];
    const after = now ?? { ...before, isRevoked: true };
    if (after.isRevoked === before.isRevoked && after.usesLeft >= before.usesLeft) return [];
    const lease = isConfigured && after.isRevoked ? undefined : backup.get(key)?.lease;
    const isNews = now?.isRevoked === true && before.isRevoked !== true;
    const texts = isNews ? [`join token ${before.id}`] : [];
    return { write: { ...put(key, after), ...(lease !== undefined && { lease }) }, texts };
  });
  const revoked = valuesBelow<JoinTokenRecord>(today, keys.joinTokens)
    .filter(({ created, isRevoked }) => created.request === 'configuration' && isRevoked)
    .filter(({ id }) => !backup.has(keys.joinToken(id)));
  return [...ended, ...revoked.map((each) => ({ write: put(keys.joinToken(each.id), each) }))];
}

/** Prefers the cluster's current record: it has the host's current key, and lacks the rights that the host has used up. */
function identities(backup: Records, today: Records): Correction[] {
  return valuesBelow<HostIdentityRecord>(backup, keys.hostIdentities).flatMap(({ host }) => {
    const key = keys.hostIdentity(host);
    const now = today.get(key)?.value;
    const isRemoved = today.has(keys.removedHost(host));
    if (now !== undefined && !isRemoved)
      return now === backup.get(key)?.value ? [] : { write: { type: 'put', key, value: now } };
    // A registered host that is missing without a tombstone was not removed: an earlier restore used an older backup.
    return isRemoved || !backup.has(keys.host(host)) ? { write: remove(key) } : [];
  });
}

/** The registry removes a host again that has both a record and a tombstone. */
function removedHosts(backup: Records, today: Records): Correction[] {
  return valuesBelow<RemovedHostRecord>(today, keys.removedHosts).map((record) => ({
    write: put(keys.removedHost(record.id), record),
    texts: backup.has(keys.host(record.id)) ? [`host ${record.id}`] : [],
  }));
}

function trustedLabels(backup: Records, today: Records): Correction[] {
  return valuesBelow<HostRecord>(backup, keys.hosts).flatMap((host) => {
    const now = valueAt<HostRecord>(today, keys.host(host.id));
    const labels = Object.entries(host.trustedLabels ?? {});
    const lost = labels.filter(([name, value]) => now && now.trustedLabels?.[name] !== value);
    if (lost.length === 0) return [];
    const kept = labels.filter((label) => !lost.includes(label));
    const trustedLabels = kept.length === 0 ? undefined : Object.fromEntries(kept);
    return {
      write: put(keys.host(host.id), { ...host, trustedLabels }),
      texts: lost.map(([name]) => `trusted label ${name} of host ${host.id}`),
    };
  });
}

/** A removed device is only marked. The registry detaches it, which frees its name. */
function devices(backup: Records, today: Records): Correction[] {
  return valuesBelow<EndpointRecord>(backup, keys.allEndpoints).flatMap((before) => {
    const { id, networkId, name, device } = before;
    if (device === undefined) return [];
    const key = keys.endpoint(networkId, id);
    const now = valueAt<EndpointRecord>(today, key);
    // Its labels and its expiry may have changed.
    if (now?.device !== undefined)
      return today.get(key)?.value === backup.get(key)?.value ? [] : { write: put(key, now) };
    const network = valueAt<NetworkRecord>(backup, keys.network(networkId))?.name ?? networkId;
    const write = put(key, { ...before, device: { ...device, expiresAt: revokedAt } });
    return { write, texts: [`device ${name} of network ${network}`] };
  });
}

/**
 * Lets the registry tell what an operator has attached or allowed since the backup from what a host
 * only reports.
 */
function vouchedEndpoints(backup: Records, today: Records): Correction[] {
  const all = valuesBelow<EndpointRecord>(today, keys.allEndpoints);
  return all.flatMap((endpoint) => {
    const { id, host, networkId, allowedAddresses = [], name, labels, device, created } = endpoint;
    const before = valueAt<EndpointRecord>(backup, keys.endpoint(networkId, id));
    if (before && (before.allowedAddresses ?? []).join() === allowedAddresses.join()) return [];
    const ofDevice = device && { name, labels, device, created };
    const record: VouchedRecord = { host, networkId, allowedAddresses, ofDevice };
    return { write: put(keys.vouched(id), record) };
  });
}
