// Endpoints, names, services and detachments of a network in the memory of its active actor, with their revisions. Contains only the fields
// that decisions need, since a network may have 50,000 endpoints.

import { bearerOf, containerNameOf, isOneOff, isSecondCopy } from '@skein/share';
import { projectNameOf, serviceNameOf, serviceNamesOf } from '@skein/share';
import type { NameBearer } from '@skein/share';
import {
  namedRecordOf,
  type DetachmentRecord,
  type EndpointDraft,
  type KeyValue,
  type ServiceRecord,
} from './records';

export interface KnownEndpoint extends NameBearer {
  readonly id: string;
  /** The name first, then the aliases. */
  readonly names: readonly string[];
  /** Its service, and the names that it shares with their holders. */
  readonly services: readonly string[];
  /** Only in a project: its own service, and that project. */
  readonly own: { readonly service: string | undefined; readonly project: string } | undefined;
}

export interface KnownDetachment {
  readonly state: DetachmentRecord['state'];
  /** Id of the command that detached the endpoint. */
  readonly command: string | undefined;
  readonly isKept: boolean;
  readonly lastOwner: DetachmentRecord['lastOwner'];
}

/** Kinds of keys whose value is given by the command. */
export type WrittenKind = 'endpoint' | 'name' | 'service' | 'detachment';

export interface WrittenChange {
  readonly kind: WrittenKind;
  readonly id: string;
  /** The previous entry. */
  readonly before: unknown;
  readonly revisionBefore: number;
  /** The new value of the key, or null to delete it. */
  readonly record: object | null;
}

export class EndpointIndex {
  readonly #tables = {
    endpoint: new Table<KnownEndpoint>((before, after) => {
      if (before !== undefined) this.#removeMember(before);
      if (after !== undefined) this.#addMember(after);
    }),
    /** The id of the endpoint that has the name. */
    name: new Table<string>(),
    service: new Table<ServiceRecord>((before, after) => {
      for (const address of before?.formerAddresses ?? []) this.#byFormer.delete(address);
      if (after === undefined) return;
      for (const address of after.formerAddresses ?? []) this.#byFormer.set(address, after);
    }),
    detachment: new Table<KnownDetachment>(),
  };
  readonly #members = new Map<string, Set<KnownEndpoint>>();
  /** Services by their former addresses. */
  readonly #byFormer = new Map<string, ServiceRecord>();
  /** Endpoints whose released addresses rest or were given to others early, with the command that detached each. */
  readonly #resting = new Map<string, string | undefined>();
  /** Endpoints by the command that detached them. Built when it is first needed. */
  #byCommand: Map<string | undefined, string> | undefined;

  readonly #note: (change: WrittenChange) => void;

  /** `note` is called with each change before it is made. */
  constructor(note: (change: WrittenChange) => void) {
    this.#note = note;
  }

  get(id: string): KnownEndpoint | undefined {
    return this.#tables.endpoint.get(id);
  }

  has(id: string): boolean {
    return this.get(id) !== undefined;
  }

  /** Id of the endpoint with this name or alias. */
  named(name: string): string | undefined {
    return this.#tables.name.get(name);
  }

  service(name: string): ServiceRecord | undefined {
    return this.#tables.service.get(name);
  }

  get hasFormerAddresses(): boolean {
    return this.#byFormer.size > 0;
  }

  serviceWithFormer(address: string): ServiceRecord | undefined {
    return this.#byFormer.get(address);
  }

  /** Number of service records. */
  get services(): number {
    return this.#tables.service.size;
  }

  /** The services that have a record or a member. May name one twice. */
  *serviceNames(): IterableIterator<string> {
    for (const [name] of this.#tables.service.values()) yield name;
    yield* this.#members.keys();
  }

  /** Number of endpoints that have this service, or share this name with its holder. */
  membersOf(service: string): number {
    return this.#members.get(service)?.size ?? 0;
  }

  /** Returns the members of a service and the endpoint that holds its name, each once. */
  bearersOf(service: string): KnownEndpoint[] {
    const members = [...(this.#members.get(service) ?? [])];
    const holder = this.get(this.named(service) ?? '');
    return holder === undefined || members.includes(holder) ? members : [...members, holder];
  }

  /** Returns the projects whose own service this is. Only a race makes them several. */
  projectsOf(service: string): string[] {
    const members = [...(this.#members.get(service) ?? [])];
    return members.flatMap(({ own }) => (own?.service === service ? own.project : []));
  }

  /** Its members, and the endpoint that holds its name. That endpoint's own name takes precedence over a service with other backends. */
  backendsOf(service: string): number {
    const members = this.membersOf(service);
    const holder = this.get(this.named(service) ?? '');
    if (holder === undefined || holder.services.includes(service)) return members;
    return members === 0 || holder.names[0] !== service ? members + 1 : members;
  }

  detachment(id: string): KnownDetachment | undefined {
    return this.#tables.detachment.get(id);
  }

  /** Whether the id is that of a stopped container whose host keeps the addresses. */
  isKept(id: string): boolean {
    return this.detachment(id)?.isKept === true;
  }

  /** Whether an endpoint with this id was detached. */
  isGone(id: string): boolean {
    return this.detachment(id)?.state === 'detached' || this.#resting.has(id);
  }

  /** The endpoint that the command with this id detached. Known while its detachment or a record of its addresses names the command. */
  detachedBy(command: string): string | undefined {
    this.#byCommand ??= new Map([
      ...[...this.#tables.detachment.values()].map(
        ([id, { value }]) => [value.command, id] as const,
      ),
      ...[...this.#resting].map(([id, by]) => [by, id] as const),
    ]);
    return this.#byCommand.get(command);
  }

  /** Revision of the key's last write, or 0 if it does not exist. */
  revisionOf(kind: WrittenKind, id: string): number {
    return this.#tables[kind].revisionOf(id);
  }

  /** Number of records in memory. */
  get size(): number {
    return Object.values(this.#tables).reduce((total, { size }) => total + size, 0);
  }

  write(id: string, record: EndpointDraft | null): void {
    this.#change('endpoint', id, record, record === null ? undefined : knownEndpoint(record));
  }

  writeName(name: string, endpointId: string | null): void {
    const record = endpointId === null ? null : { endpointId };
    this.#change('name', name, record, endpointId ?? undefined);
  }

  writeService(name: string, record: ServiceRecord | null): void {
    this.#change('service', name, record, record ?? undefined);
  }

  writeDetachment(id: string, record: DetachmentRecord | null): void {
    const known = record === null ? undefined : knownDetachment(record);
    this.#change('detachment', id, record, known);
    if (known !== undefined) this.#byCommand?.set(known.command, id);
  }

  /** Records that the endpoint's addresses rest after a release by this command. Null: they no longer rest. */
  setResting(id: string, cause: { readonly command?: string | undefined } | null): void {
    if (cause === null) this.#resting.delete(id);
    else this.#resting.set(id, cause.command);
  }

  undo({ kind, id, before, revisionBefore }: WrittenChange): void {
    if (kind === 'detachment') this.#byCommand = undefined;
    (this.#tables[kind] as Table<unknown>).set(id, before, revisionBefore);
  }

  /** The changes were committed at this revision. Ignores changes of other kinds. */
  settle(
    changes: readonly { readonly kind: string; readonly id: string }[],
    revision: number,
  ): void {
    this.#byCommand = undefined;
    const tables: Partial<Record<string, Pick<Table<unknown>, 'settle'>>> = this.#tables;
    for (const { kind, id } of changes) tables[kind]?.settle(id, revision);
  }

  /** Replaces an entry with the value read from the store. */
  refresh(kind: WrittenKind, id: string, kv: KeyValue | undefined): void {
    this.#byCommand = undefined;
    const { endpoint, name: names, service, detachment } = this.#tables;
    const revision = kv?.modRevision ?? 0;
    switch (kind) {
      case 'endpoint': {
        for (const name of endpoint.get(id)?.names ?? []) {
          if (names.get(name) === id) names.set(name, undefined, 0);
        }
        const known = kv && knownEndpoint(namedRecordOf(kv));
        endpoint.set(id, known, revision);
        for (const name of known?.names ?? []) names.set(name, id, revision);
        return;
      }
      case 'name':
        return names.set(id, kv && namedRecordOf<{ endpointId: string }>(kv).endpointId, revision);
      case 'service':
        return service.set(id, kv && namedRecordOf<ServiceRecord>(kv), revision);
      case 'detachment':
        return detachment.set(id, kv && knownDetachment(namedRecordOf(kv)), revision);
    }
  }

  #addMember(endpoint: KnownEndpoint): void {
    for (const name of endpoint.services)
      this.#members.set(name, (this.#members.get(name) ?? new Set<KnownEndpoint>()).add(endpoint));
  }

  #removeMember(endpoint: KnownEndpoint): void {
    for (const name of endpoint.services) {
      this.#members.get(name)?.delete(endpoint);
      if (this.membersOf(name) === 0) this.#members.delete(name);
    }
  }

  #change(kind: WrittenKind, id: string, record: object | null, known: unknown): void {
    const table = this.#tables[kind] as Table<unknown>;
    const revisionBefore = table.revisionOf(id);
    this.#note({ kind, id, before: table.get(id), revisionBefore, record });
    table.set(id, known, revisionBefore);
  }
}

/** The name and aliases of an endpoint, without duplicates. */
export function namesOf({ name, aliases }: Pick<EndpointDraft, 'name' | 'aliases'>): string[] {
  return [...new Set([name, ...aliases])];
}

const noNames: readonly string[] = [];

function knownEndpoint(record: EndpointDraft): KnownEndpoint {
  const joined = serviceNamesOf(record);
  const services = joined.length === 0 ? noNames : [...new Set(joined)];
  const project = projectNameOf(record);
  const own = project === undefined ? undefined : { service: serviceNameOf(record), project };
  return { ...bearerOf(record), id: record.id, names: namesOf(record), services, own };
}

function knownDetachment(record: DetachmentRecord): KnownDetachment {
  const { state, cause, kept } = record;
  const lastOwner = kept ? lastOwnerOf(kept) : record.lastOwner;
  return { state, command: cause.command, isKept: kept !== undefined, lastOwner };
}

function lastOwnerOf(kept: EndpointDraft): KnownDetachment['lastOwner'] {
  if (kept.keptAs === 'spare' || isOneOff(kept) || isSecondCopy(kept)) return undefined;
  return { name: serviceNameOf(kept) ?? containerNameOf(kept), project: projectNameOf(kept) };
}

/** Values by id, with the revision of the key's last write. The revision is 0 for a value that is not committed. */
class Table<Value> {
  readonly #entries = new Map<string, { value: Value; modRevision: number }>();

  constructor(
    private readonly onSet?: (before: Value | undefined, after: Value | undefined) => void,
  ) {}

  get size(): number {
    return this.#entries.size;
  }

  get(id: string): Value | undefined {
    return this.#entries.get(id)?.value;
  }

  /** 0 if the key does not exist. */
  revisionOf(id: string): number {
    return this.#entries.get(id)?.modRevision ?? 0;
  }

  values(): IterableIterator<[string, { readonly value: Value; readonly modRevision: number }]> {
    return this.#entries.entries();
  }

  set(id: string, value: Value | undefined, modRevision: number): void {
    this.onSet?.(this.get(id), value);
    if (value === undefined) this.#entries.delete(id);
    else this.#entries.set(id, { value, modRevision });
  }

  settle(id: string, revision: number): void {
    const entry = this.#entries.get(id);
    if (entry !== undefined) entry.modRevision = revision;
  }
}
