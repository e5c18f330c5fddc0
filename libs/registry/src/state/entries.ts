// Parsed records of the store in the registry's memory, with the revision of each.

import {
  detachmentRecordSchema,
  dnsRecordSchema,
  fromStoredNetwork,
  hostRecordSchema,
  keys,
  networkRecordSchema,
  policyRecordSchema,
  portsRecordSchema,
  storedServiceSchema,
  type PortsRecord,
  type ServiceRecord,
  parseStateKey,
  storedEndpointSchema,
  type EndpointRecord,
  type HostRecord,
  type KeyValue,
  type NetworkRecord,
} from '@skein/contracts';
import type { CommittedState, ServiceState, StateChange } from '@skein/share';
import * as z from 'zod';

/** Compiled, since most records are endpoints. */
const endpointParser = z.compile(storedEndpointSchema);

interface Written {
  /** The record's modRevision in the store. */
  readonly revision: number;
}

export type NetworkEntry = NetworkRecord & Written;
export type HostEntry = HostRecord & Written;
export type EndpointEntry = EndpointRecord & Written;
export type ServiceEntry = ServiceRecord & Written;
export type PortsEntry = PortsRecord & Written;
export type EntryChange = StateChange<
  NetworkEntry,
  HostEntry,
  EndpointEntry,
  ServiceEntry,
  PortsEntry
>;
export type EntryState = CommittedState<
  NetworkEntry,
  HostEntry,
  EndpointEntry,
  ServiceEntry,
  PortsEntry
>;
/** A service with its records and its backends. */
export type KnownService = ServiceState<EndpointEntry, ServiceEntry, PortsEntry>;

const puts = new WeakMap<KeyValue, EntryChange | null>();

/** Parses the new value of a key. Null if the registry does not use the key. Throws if the value is invalid. Caches the result. */
export function changeOf(kv: KeyValue, type: 'put' | 'delete'): EntryChange | null {
  if (type === 'delete') return readChange(kv, type);
  let change = puts.get(kv);
  if (change === undefined) puts.set(kv, (change = readChange(kv, type)));
  return change;
}

function readChange(kv: KeyValue, type: 'put' | 'delete'): EntryChange | null {
  const key = parseStateKey(kv.key);
  const gone = type === 'delete';
  const revision = kv.modRevision;
  if (kv.key.startsWith(keys.allServices)) {
    const record = gone ? null : { ...storedServiceSchema.parse(JSON.parse(kv.value)), revision };
    return { kind: 'service', id: kv.key.slice(keys.allServices.length), record };
  }
  if (kv.key.startsWith(keys.allPorts)) {
    const record = gone ? null : { ...portsRecordSchema.parse(JSON.parse(kv.value)), revision };
    return { kind: 'ports', id: kv.key.slice(keys.allPorts.length), record };
  }
  if (kv.key.startsWith(keys.policies)) {
    const record = gone ? null : { ...policyRecordSchema.parse(JSON.parse(kv.value)), revision };
    return { kind: 'policy', id: kv.key.slice(keys.policies.length), record };
  }
  if (kv.key.startsWith(keys.allRecords)) {
    const record = gone ? null : dnsRecordSchema.parse(JSON.parse(kv.value));
    return { kind: 'record', id: kv.key.slice(keys.allRecords.length), record };
  }
  if (kv.key.startsWith(keys.allDetachments)) {
    const id = kv.key.slice(kv.key.lastIndexOf('/') + 1);
    if (gone) return { kind: 'kept', id, record: null };
    const { kept, networkId, host } = detachmentRecordSchema.parse(JSON.parse(kv.value));
    if (kept !== undefined) return { kind: 'kept', id, record: { revision, ...kept } };
    const detached = host === undefined ? undefined : { networkId, host };
    return { kind: 'kept', id, record: null, detached };
  }
  switch (key.kind) {
    case 'network': {
      const record = gone
        ? null
        : { ...networkRecordSchema.parse(fromStoredNetwork(JSON.parse(kv.value))), revision };
      return { kind: 'network', id: key.networkId, record };
    }
    case 'host': {
      const record = gone ? null : { ...hostRecordSchema.parse(JSON.parse(kv.value)), revision };
      return { kind: 'host', id: key.hostId, record };
    }
    case 'endpoint': {
      // The spread comes last: otherwise Node 20 gives each record a hidden class of its own, which slows every reader.
      const record = gone ? null : { revision, ...endpointParser.parse(JSON.parse(kv.value)) };
      return { kind: 'endpoint', id: key.endpointId, record };
    }
    case 'address':
    case 'other':
      return null;
  }
}
