// Types of address management: commands, outcomes, and the parts of records that matter here.

import type {
  Author,
  Cause,
  DetachmentRecord as StoredDetachment,
  NetworkCommand,
  SubnetRecord,
  SubnetTable,
} from '@skein/contracts';
import { withGivenNames, type EndpointFact, type ServiceFact } from '@skein/share';
import type { Compare, KeyValue, Operation, Outcome } from '@skein/store';

export { refuse } from '@skein/store';
export type { Compare, KeyValue, Operation, Outcome };

export type CommandOf<Kind extends NetworkCommand['kind']> = Extract<
  NetworkCommand,
  { kind: Kind }
>;
export type Exclusion = NonNullable<SubnetTable['excluded']>[number];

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

/** Kind of the actor that writes all records of a network. */
export const networkActorKind = 'network';

export function accept<Reply>(reply: Reply): Outcome<Reply> {
  return { ok: true, reply };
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
  readonly formerAddresses?: readonly string[] | undefined;
  readonly firstAddresses?: readonly string[] | undefined;
  readonly isImplied?: true | undefined;
  readonly project?: string | undefined;
  readonly idleSince?: number | undefined;
  readonly created: Cause;
  readonly [field: string]: unknown;
}

/** An endpoint that was detached or never attached, and may still hold addresses. */
export interface DetachmentRecord extends Omit<StoredDetachment, 'kept'> {
  readonly kept?: EndpointDraft | undefined;
}

/** A record and the revision of its last write, which the next write compares. */
export interface Versioned<Record> {
  readonly record: Record;
  readonly modRevision: number;
}

export function put(key: string, record: unknown): Extract<Operation, { type: 'put' }> {
  return { type: 'put', key, value: JSON.stringify(record) };
}

export function namedRecordOf<Record>({ value }: KeyValue): Record {
  return withGivenNames(JSON.parse(value) as object) as Record;
}
