// Checks, before a network is deleted, that no endpoint uses it.

import { elapsed, type Time } from '@skein/basics';
import {
  keys,
  SkeinError,
  type AddressRecord,
  type EndpointRecord,
  type HostRecord,
  type NetworkRecord,
} from '@skein/contracts';
import { parseValue, readAll } from '@skein/store-client';
import type { Reading } from './host-demands';

/** A forced deletion ignores an address whose endpoint was still not registered after this time. */
const abandonedAfterMs = 60_000;
const maxNamesInError = 5;
/** How long a deletion waits for hosts to unplug the network's last endpoints. */
const unplugTimeoutMs = 1_000;
const pollMs = 50;

interface Deletion extends Reading {
  readonly time: Time;
  /** Endpoints on hosts that are down, and abandoned ones, are deleted with the network. */
  readonly force: boolean;
  readonly remainingMs: number;
}

interface Holder {
  readonly id: string;
  readonly name: string;
  readonly host: string;
  readonly since: number;
  /** False if it has addresses, but the registry has no record of it. */
  readonly isRegistered: boolean;
}

/** Throws `network_in_use`. Otherwise returns the revision that was read, and how many endpoints go with the network. */
export async function demandUnused(
  network: NetworkRecord,
  deletion: Deletion,
): Promise<{ revision: number; releasedEndpoints: number }> {
  const { force } = deletion;
  const read = force ? endpointsOf : endpointsAfterUnplug;
  const { holders, revision } = await read(network.id, deletion);
  const blocking = force ? await notAbandoned(holders, deletion) : holders;
  if (blocking.length > 0) throw networkInUse(network, blocking);
  return { revision, releasedEndpoints: holders.length };
}

/** Waits until hosts have unplugged detached endpoints, whose addresses are held until then. Returns early if some are still attached. */
async function endpointsAfterUnplug(networkId: string, deletion: Deletion) {
  const { time, remainingMs } = deletion;
  const timeoutMs = Math.min(unplugTimeoutMs, remainingMs / 2);
  const end = time.monotonicMs() + timeoutMs;
  for (;;) {
    const found = await endpointsOf(networkId, deletion);
    const isLeaving = found.holders.every(({ isRegistered }) => !isRegistered);
    if (found.holders.length === 0 || !isLeaving || time.monotonicMs() >= end) return found;
    await elapsed(time, pollMs);
  }
}

async function endpointsOf(networkId: string, { store, options }: Reading) {
  const addresses = await readAll(store, { prefix: keys.addresses(networkId) }, options);
  const { revision } = addresses;
  const endpoints = await readAll(store, { prefix: keys.endpoints(networkId), revision }, options);
  const holders = new Map<string, Holder>();
  for (const kv of addresses.kvs) {
    const { state, kind, endpointId: id, host, cause, isKept } = parseValue<AddressRecord>(kv);
    if (state !== 'held' || kind !== 'endpoint' || id === undefined || isKept) continue;
    holders.set(id, { id, name: id, host: host ?? '', since: cause.at, isRegistered: false });
  }
  for (const kv of endpoints.kvs) {
    const { id, name, host, created } = parseValue<EndpointRecord>(kv);
    holders.set(id, { id, name, host, since: created.at, isRegistered: true });
  }
  return { holders: [...holders.values()], revision };
}

/** Endpoints on hosts that are up, if they are registered or may still be registered. */
async function notAbandoned(
  holders: readonly Holder[],
  { store, options, time }: Deletion,
): Promise<Holder[]> {
  const { kvs } = await readAll(store, { prefix: keys.hosts }, options);
  const hosts = kvs.map((kv) => parseValue<HostRecord>(kv));
  const up = new Set(hosts.filter(({ state }) => state === 'up').map(({ id }) => id));
  const now = time.wallMs();
  return holders.filter(
    ({ host, isRegistered, since }) =>
      up.has(host) && (isRegistered || now - since < abandonedAfterMs),
  );
}

function networkInUse({ name }: NetworkRecord, holders: readonly Holder[]): SkeinError {
  const names = holders.slice(0, maxNamesInError).map((holder) => holder.name);
  const facts = { endpoints: holders.length, names };
  const message = `${name} has ${holders.length} endpoint(s): ${names.join(', ')}`;
  return new SkeinError('network_in_use', message, { field: 'network', facts });
}
