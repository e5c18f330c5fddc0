// All records that an audit reads, at one revision of the store, parsed and grouped by network. Unreadable records are
// listed separately.

import {
  addressRecordSchema,
  detachmentRecordSchema,
  endpointNameRecordSchema,
  hostRecordSchema,
  keys,
  macRecordSchema,
  networkOfSchema,
  parseStateKey,
  storedEndpointSchema,
  storedNetworkSchema,
  storedServiceSchema,
  subnetTableSchema,
  type AddressRecord,
  type DetachmentRecord,
  type EndpointRecord,
  type HostRecord,
  type KeyValue,
  type NetworkRecord,
  type ServiceRecord,
  type SubnetTable,
} from '@skein/contracts';
import type { Row } from './finding';

export interface AuditedNetwork {
  readonly networkId: string;
  /** Absent if there are only records of a network that does not exist. */
  record?: Row<NetworkRecord>;
  readonly endpoints: Map<string, Row<EndpointRecord>>;
  /** By the sortable form of the address. */
  readonly addresses: Map<string, Row<AddressRecord>>;
  readonly names: Map<string, Row<{ endpointId: string }>>;
  readonly macs: Map<string, Row<{ endpointId: string }>>;
  readonly services: Map<string, Row<ServiceRecord>>;
}

export interface AuditState {
  readonly revision: number;
  readonly networks: ReadonlyMap<string, AuditedNetwork>;
  readonly hosts: ReadonlyMap<string, Row<HostRecord>>;
  /** By endpoint id. The registry releases these addresses after the host has removed the interface. */
  readonly detachments: ReadonlyMap<string, Row<DetachmentRecord>>;
  readonly networkNames: ReadonlyMap<string, Row<{ networkId: string }>>;
  readonly vnis: ReadonlyMap<number, Row<{ networkId: string }>>;
  readonly subnetTable: Row<SubnetTable>;
  readonly malformed: readonly { readonly kv: KeyValue; readonly reason: string }[];
}

type Schema<Record> = { parse(value: unknown): Record };

/** Parses all keys below `stateRoot`, read at one revision. Ignores keys of other kinds. */
export function auditStateOf(kvs: readonly KeyValue[], revision: number): AuditState {
  const networks = new Map<string, AuditedNetwork>();
  const hosts = new Map<string, Row<HostRecord>>();
  const detachments = new Map<string, Row<DetachmentRecord>>();
  const networkNames = new Map<string, Row<{ networkId: string }>>();
  const vnis = new Map<number, Row<{ networkId: string }>>();
  const malformed: { kv: KeyValue; reason: string }[] = [];
  let subnetTable: Row<SubnetTable> = {
    key: keys.subnetTable,
    modRevision: 0,
    record: { subnets: [] },
  };

  const network = (networkId: string): AuditedNetwork =>
    networks.getOrInsertComputed(networkId, () => ({
      networkId,
      endpoints: new Map(),
      addresses: new Map(),
      names: new Map(),
      macs: new Map(),
      services: new Map(),
    }));
  const keep = (kv: KeyValue): void => {
    const place = parseStateKey(kv.key);
    switch (place.kind) {
      case 'network':
        network(place.networkId).record = rowOf(kv, storedNetworkSchema);
        return;
      case 'host':
        return void hosts.set(place.hostId, rowOf(kv, hostRecordSchema));
      case 'endpoint':
        network(place.networkId).endpoints.set(place.endpointId, rowOf(kv, storedEndpointSchema));
        return;
      case 'address':
        network(place.networkId).addresses.set(place.sortable, rowOf(kv, addressRecordSchema));
        return;
      case 'endpointName':
        network(place.networkId).names.set(place.name, rowOf(kv, endpointNameRecordSchema));
        return;
      case 'service':
        network(place.networkId).services.set(place.name, rowOf(kv, storedServiceSchema));
        return;
      case 'mac':
        return void network(place.networkId).macs.set(place.mac, rowOf(kv, macRecordSchema));
      case 'networkName':
        return void networkNames.set(place.name, rowOf(kv, networkOfSchema));
      case 'vni':
        return void vnis.set(place.vni, rowOf(kv, networkOfSchema));
      case 'subnetTable':
        subnetTable = rowOf(kv, subnetTableSchema);
        return;
      case 'other': {
        if (!kv.key.startsWith(keys.allDetachments)) return;
        const row = rowOf(kv, detachmentRecordSchema);
        return void detachments.set(row.record.endpointId, row);
      }
    }
  };
  for (const kv of kvs) {
    try {
      keep(kv);
    } catch (thrown) {
      malformed.push({ kv, reason: String(thrown).slice(0, 200) });
    }
  }
  const indices = { networkNames, vnis, subnetTable };
  return { revision, networks, hosts, detachments, ...indices, malformed };
}

function rowOf<Record>(kv: KeyValue, schema: Schema<Record>): Row<Record> {
  const record = schema.parse(JSON.parse(kv.value));
  return { key: kv.key, modRevision: kv.modRevision, record };
}
