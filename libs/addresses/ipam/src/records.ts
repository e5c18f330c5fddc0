// Types of address management: stored records, commands and errors. They repeat types of the contracts, because a pure core has no
// dependency on the schema library. The driver provides the keys.

import { withGivenNames, type EndpointFact, type ServiceFact } from '@skein/share';
import type { Compare, KeyValue, Operation, Refusal as StoreRefusal } from '@skein/store';

export type { Compare, KeyValue, Operation };

/** Maximum number of comparisons, and of operations, in a transaction of the store. */
export const transactionLimit = 2_048;

export interface Transaction {
  readonly compare: readonly Compare[];
  readonly success: readonly Operation[];
  /** Who has changed which endpoints and services. Absent: no command has an author. */
  readonly authors?: { author: Author; keys: string[] }[];
}

/** A reply, and the transaction that must be committed before it is valid. */
export interface Plan<Reply> {
  readonly transaction: Transaction;
  readonly reply: Reply;
}

/** Builds the keys of the committed state. */
export interface Keyspace {
  network(networkId: string): string;
  networkName(name: string): string;
  vni(vni: number): string;
  readonly subnetTable: string;
  address(networkId: string, sortable: string): string;
  addresses(networkId: string): string;
  mac(networkId: string, mac: string): string;
  macs(networkId: string): string;
  endpoint(networkId: string, endpointId: string): string;
  endpoints(networkId: string): string;
  endpointName(networkId: string, name: string): string;
  endpointNames(networkId: string): string;
  service(networkId: string, name: string): string;
  services(networkId: string): string;
  contentOf(networkId: string): { key: string; prefix?: true }[];
  detachment(networkId: string, endpointId: string): string;
  detachments(networkId: string): string;
  idempotency(key: string): string;
  actor(kind: string, id: string): string;
}

/** Kind of the actor that writes all records of a network. */
export const networkActorKind = 'network';

export type RefusalCode =
  | 'invalid_request'
  | 'network_not_found'
  | 'network_name_taken'
  | 'network_in_use'
  | 'vni_taken'
  | 'subnet_malformed'
  | 'subnet_overlap'
  | 'subnet_excluded'
  | 'subnet_routed'
  | 'subnets_exhausted'
  | 'address_outside_subnet'
  | 'address_reserved'
  | 'address_taken'
  | 'mac_taken'
  | 'endpoint_attached'
  | 'endpoint_gone'
  | 'endpoint_name_taken'
  | 'endpoint_not_found'
  | 'host_mismatch'
  | 'precondition_failed'
  | 'service_exists'
  | 'service_in_use'
  | 'service_not_found'
  | 'pool_exhausted'
  | 'limit_reached'
  | 'fenced'
  | 'overloaded'
  | 'deadline_exceeded'
  | 'unknown_outcome';

export type Refusal = StoreRefusal<RefusalCode>;
export type Outcome<Reply> =
  | { readonly ok: true; readonly reply: Reply }
  | { readonly ok: false; readonly refusal: Refusal };

export function accept<Reply>(reply: Reply): Outcome<Reply> {
  return { ok: true, reply };
}
export function refuse(
  code: RefusalCode,
  message: string,
  rest: { field?: string | undefined; facts?: Readonly<Record<string, unknown>> } = {},
): { ok: false; refusal: Refusal } {
  const { field, facts } = rest;
  return {
    ok: false,
    refusal: {
      code,
      message,
      ...(field === undefined ? {} : { field }),
      ...(facts === undefined ? {} : { facts }),
    },
  };
}

export interface Cause {
  readonly request: string;
  /** Milliseconds since the epoch. */
  readonly at: number;
  /** Id of the command. It stays the same when the command is sent again, so that the records written by it identify a repetition. */
  readonly command?: string | undefined;
  readonly author?: Author | undefined;
}

export interface Author {
  readonly kind: 'token' | 'root' | 'host' | 'nats';
  readonly name: string;
  readonly creators?: string[] | undefined;
}

/** A key outside of the network on which the caller's decision depends. It must still have this revision, or must not exist if it is 0. */
export interface Condition {
  readonly key: string;
  readonly revision: number;
}

/** Common fields of all commands to a network's actor. */
export interface Command {
  readonly cause: Cause;
  readonly conditions?: readonly Condition[] | undefined;
  /** The store was restored: services get no new addresses until the hosts have reported theirs. */
  readonly defersServices?: true | undefined;
  /** With `services: 'auto'`: the hosts whose containers do not count towards a service address. */
  readonly downHosts?: readonly string[] | undefined;
}

export interface SubnetRecord {
  readonly cidr: string;
  readonly range?: string | undefined;
  readonly gateway: string;
  readonly reserved: Readonly<Record<string, string>>;
}

/** The fields of a network that matter for addresses. The driver stores the others. */
export interface NetworkRecord {
  readonly id: string;
  readonly name: string;
  readonly vni: number;
  readonly subnets: readonly SubnetRecord[];
  /** The subnets may overlap other networks, excluded prefixes and routes of hosts. */
  readonly allowOverlap?: boolean | undefined;
  /** Default: the largest MTU that the hosts support. */
  readonly mtu?: number | undefined;
  readonly services?: 'dns' | 'vip' | 'auto' | undefined;
  readonly encrypted?: boolean | undefined;
  readonly policy?: 'allow' | 'audit' | 'deny' | undefined;
}

export interface SubnetTable {
  readonly subnets: readonly { readonly cidr: string; readonly networkId: string }[];
  /** Prefixes that no network may use. */
  readonly excluded?: readonly Exclusion[] | undefined;
}

export interface Exclusion {
  readonly cidr: string;
  readonly reason?: string | undefined;
  readonly created: Cause;
}

export interface AddressRecord {
  readonly address: string;
  readonly networkId: string;
  readonly state: 'held' | 'resting';
  readonly kind: 'endpoint' | 'gateway' | 'reserved';
  readonly endpointId?: string;
  readonly reservedAs?: string;
  readonly floating?: readonly string[];
  readonly service?: string;
  readonly host?: string;
  readonly bootId?: string;
  /** Its container has stopped, and its host may use it again. */
  readonly isKept?: true;
  readonly keptAs?: EndpointFact['keptAs'];
  readonly fencing?: number;
  readonly until?: number;
  /** The previous endpoint, if its address was reused before the rest was over. Needed to recognize repeated commands for that endpoint. */
  readonly previous?: { readonly endpointId: string; readonly command?: string | undefined };
  readonly cause: Cause;
}

export interface MacRecord {
  readonly endpointId: string;
}

/** An endpoint's record from the caller, without the addresses and MAC that are added here. */
export interface EndpointDraft {
  readonly id: string;
  readonly host: string;
  readonly name: string;
  readonly aliases: readonly string[];
  readonly service?: string | undefined;
  readonly shared?: EndpointFact['shared'];
  readonly labels?: EndpointFact['labels'];
  readonly keptAs?: EndpointFact['keptAs'];
  readonly unready?: EndpointFact['unready'];
  readonly allowedAddresses?: readonly string[] | undefined;
  readonly [field: string]: unknown;
}

export interface ServiceRecord extends Pick<ServiceFact, 'options' | 'keepsAddress'> {
  readonly networkId: string;
  readonly name: string;
  readonly addresses?: readonly string[] | undefined;
  readonly isImplied?: true | undefined;
  readonly project?: string | undefined;
  readonly idleSince?: number | undefined;
  readonly created: Cause;
  readonly [field: string]: unknown;
}

/** An endpoint that was detached or never attached, and may still hold addresses. */
export interface DetachmentRecord {
  readonly endpointId: string;
  readonly networkId: string;
  readonly host?: string | undefined;
  readonly bootId?: string | undefined;
  /** `reserved`: the endpoint has addresses, and may still be attached. */
  readonly state: 'detached' | 'reserved';
  /** The record of a stopped container's endpoint. Its host may use the addresses again. */
  readonly kept?: EndpointDraft | undefined;
  readonly cause: Cause;
}

/** A record and the revision of its last write, which the next write compares. */
export interface Versioned<Record> {
  readonly record: Record;
  readonly modRevision: number;
}

export function put(key: string, record: unknown): Operation {
  return { type: 'put', key, value: JSON.stringify(record) };
}

export function namedRecordOf<Record>({ value }: KeyValue): Record {
  return withGivenNames(JSON.parse(value) as object) as Record;
}
