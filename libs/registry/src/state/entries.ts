// Parsed records of the store in the registry's memory, with the revision of each.

import {
  detachmentRecordSchema,
  dnsRecordSchema,
  policyRecordSchema,
  portsRecordSchema,
  storedHostSchema,
  storedNetworkSchema,
  storedServiceSchema,
  type PortsRecord,
  type ServiceRecord,
  parseStoredKey,
  storedKindNames,
  type StoredKind,
  storedEndpointSchema,
  type EndpointRecord,
  type HostRecord,
  type KeyValue,
  type NetworkRecord,
} from '@skein/contracts';
import type { CommittedState, ServiceState, StateChange } from '@skein/share';
import * as z from 'zod';

interface Written {
  /** The record's modRevision in the store. */
  readonly revision: number;
}

export type NetworkEntry = NetworkRecord & Written;
export type HostEntry = HostRecord & Written;
export type EndpointEntry = EndpointRecord & Written;
export type ServiceEntry = ServiceRecord & Written;
export type PortsEntry = PortsRecord & Written;
interface Entries {
  network: NetworkEntry;
  host: HostEntry;
  endpoint: EndpointEntry;
  service: ServiceEntry;
  ports: PortsEntry;
}

export type EntryChange = StateChange<Entries>;
export type EntryState = CommittedState<Entries>;
/** A service with its records and its backends. */
export type KnownService = ServiceState<Entries>;

interface Reader<Kind extends StoredKind> {
  read(value: unknown, revision: number): Omit<Extract<EntryChange, { kind: Kind }>, 'kind' | 'id'>;
  idsIn(state: EntryState): string[];
}

/** The spread comes last: otherwise V8 gives each record a hidden class, which is slow. */
function withRevision<Fields extends object>(schema: z.ZodType<Fields>) {
  return (value: unknown, revision: number) => ({ record: { revision, ...schema.parse(value) } });
}

const idsOf = (records: Iterable<{ id: string }>): string[] => Array.from(records, ({ id }) => id);

const readers: { readonly [Kind in StoredKind]: Reader<Kind> } = {
  network: {
    read: withRevision(storedNetworkSchema),
    idsIn: (state) => idsOf(state.networks()),
  },
  host: { read: withRevision(storedHostSchema), idsIn: (state) => idsOf(state.hosts()) },
  // Its schema is compiled, since most records are endpoints.
  endpoint: {
    read: withRevision(z.compile(storedEndpointSchema)),
    idsIn: (state) => idsOf(state.endpoints()),
  },
  service: {
    read: withRevision(storedServiceSchema),
    idsIn: (state) => idsOf(state.services().filter(({ record }) => record !== undefined)),
  },
  ports: {
    read: withRevision(portsRecordSchema),
    idsIn: (state) => idsOf(state.publishedServices()),
  },
  policy: { read: withRevision(policyRecordSchema), idsIn: (state) => state.policies() },
  record: {
    read: (value) => ({ record: dnsRecordSchema.parse(value) }),
    idsIn: (state) => state.recordIds(),
  },
  kept: {
    read(value, revision) {
      const { kept, networkId, host } = detachmentRecordSchema.parse(value);
      if (kept !== undefined) return { record: { revision, ...kept } };
      return { record: null, detached: host === undefined ? undefined : { networkId, host } };
    },
    idsIn: (state) => [...idsOf(state.allKept()), ...state.allDetached()],
  },
};

const puts = new WeakMap<KeyValue, EntryChange | null>();

/** Parses the new value of a key. Null if the registry does not use the key. Throws if the value is invalid. Caches the result. */
export function changeOf(kv: KeyValue, type: 'put' | 'delete'): EntryChange | null {
  if (type === 'delete') return readChange(kv, type);
  return puts.getOrInsertComputed(kv, () => readChange(kv, type));
}

function readChange(kv: KeyValue, type: 'put' | 'delete'): EntryChange | null {
  const key = parseStoredKey(kv.key);
  if (key === undefined) return null;
  if (type === 'delete') return { ...key, record: null };
  return { ...key, ...readers[key.kind].read(JSON.parse(kv.value), kv.modRevision) } as EntryChange;
}

/** Returns the deletion of each record of the state, with networks and hosts last. */
export function deletionsOf(state: EntryState): EntryChange[] {
  return storedKindNames
    .toReversed()
    .flatMap((kind) => readers[kind].idsIn(state).map((id) => ({ kind, id, record: null })));
}
