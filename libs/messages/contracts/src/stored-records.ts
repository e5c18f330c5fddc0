// Reads the records of hosts, networks, endpoints and services as any release has stored them. No
// code behind these readers knows an old form.

import * as z from 'zod';
import { withGivenNames } from '@skein/share';
import {
  endpointRecordSchema,
  hostRecordSchema,
  networkRecordSchema,
  serviceRecordSchema,
  type HostRecord,
  type NetworkRecord,
} from './state';

/**
 * Invariant (P9): old stores have `encrypted: true` without effect, so that means a clear network.
 */
const storedAs = 'wireguard';

export function storedNetwork(network: NetworkRecord): object {
  return network.encrypted ? { ...network, encrypted: storedAs } : network;
}

/** Does not check the other fields. */
export function fromStoredNetwork(value: unknown): NetworkRecord {
  const { hasAutoServices, ...stored } = value as {
    readonly encrypted?: unknown;
    readonly services?: unknown;
    readonly hasAutoServices?: true;
  };
  // Old records have `auto` as `vip` with this mark, which may have stayed after a change to `dns`.
  const auto = hasAutoServices && stored.services === 'vip' && { services: 'auto' };
  return { ...stored, ...auto, encrypted: stored.encrypted === storedAs } as NetworkRecord;
}

/** Old records have names that are not DNS labels in two forms. */
const storedNames = (value: unknown): unknown =>
  typeof value === 'object' && value !== null ? withGivenNames(value) : value;

export const storedNetworkSchema = z.preprocess(fromStoredNetwork, networkRecordSchema);
export const storedEndpointSchema = z.preprocess(storedNames, endpointRecordSchema);
export const storedServiceSchema = z.preprocess(storedNames, serviceRecordSchema);

/** In old records, all hosts behind one public address are one site. */
export const storedHostSchema = hostRecordSchema.transform((host): HostRecord =>
  host.publicAddress === undefined ? host : { site: host.publicAddress, ...host },
);
