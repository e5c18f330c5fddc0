// Converts the store's events of one revision to facts, such as "network created", for the history and for other services. Pure: each store
// event contains the replaced value, so no other state is needed.

import { tryOr } from '@skein/basics';
import {
  accessRecordSchema,
  authorNotesSchema,
  type Author,
  joinTokenCreatedEvent,
  joinTokenRecordSchema,
  joinTokenRevokedEvent,
  requestAnsweredEvent,
  requestRecordSchema,
  tokenCreatedEvent,
  tokenRevokedEvent,
  deviceAddedEvent,
  deviceRemovedEvent,
  deviceUpdatedEvent,
  endpointAttachedEvent,
  endpointDetachedEvent,
  endpointUpdatedEvent,
  attemptRecordSchema,
  connectionTriedEvent,
  forwardOpenedEvent,
  forwardRecordSchema,
  hostContainerStartedEvent,
  hostDownEvent,
  hostKeyRotatedEvent,
  hostRemovedEvent,
  hostUpEvent,
  keys,
  networkCreatedEvent,
  networkDeletedEvent,
  networkUpdatedEvent,
  parseStoredKey,
  type StoredKind,
  policyChangedEvent,
  problemEndedEvent,
  problemSchema,
  problemStartedEvent,
  recordAddedEvent,
  recordRemovedEvent,
  type DnsRecord,
  type PolicyRecord,
  reportStartContract,
  servicePublishedEvent,
  serviceUnpublishedEvent,
  type PortsRecord,
  serviceCreatedEvent,
  serviceDeletedEvent,
  serviceUpdatedEvent,
  type EndpointRecord,
  type EventContract,
  type HostRecord,
  type KeyValue,
  type NetworkRecord,
  type RevisionEvents,
  type ServiceRecord,
  type StoreEvent,
} from '@skein/contracts';
import { changeOf } from '@skein/registry';
import {
  canonicalJson,
  containerNameOf,
  formatPort,
  ruleDifference,
  ruleText,
  splitServiceId,
} from '@skein/share';
import type { ZodType } from 'zod';

export interface Fact {
  readonly revision: number;
  /** Position among the facts of one revision. */
  readonly position: number;
  readonly at: number;
  readonly event: EventContract;
  /** Id of the network, host or endpoint. */
  readonly subject: string;
  readonly body: Record<string, unknown>;
}

type FactContent = Pick<Fact, 'event' | 'subject'> & { readonly facts: Record<string, unknown> };

const cachedFacts = new WeakMap<RevisionEvents, readonly Fact[]>();

/** Cached, because both the history and the event publisher need them. */
export function factsOf(revision: RevisionEvents): readonly Fact[] {
  let facts = cachedFacts.get(revision);
  if (facts === undefined) cachedFacts.set(revision, (facts = readFacts(revision)));
  return facts;
}

function readFacts({ revision, at, events }: RevisionEvents): Fact[] {
  const authorOf = authorsOf(events);
  return events
    .flatMap((stored) => {
      const author = authorOf(stored.kv.key);
      return [factOf(stored) ?? []].flat().map((fact) => ({ author, ...fact }));
    })
    .map(({ event, subject, facts, author }, position) => ({
      revision,
      at,
      position,
      event,
      subject,
      body: { revision, at, ...facts, ...(author && { author }) },
    }));
}

/** Returns who has written each key of the revision. */
function authorsOf(events: readonly StoreEvent[]): (key: string) => Author | undefined {
  const noted = events.findLast(({ kv }) => kv.key === keys.authors);
  const notes = parsed(authorNotesSchema, noted?.kv) ?? [];
  const ofAll = notes.find((note) => note.keys === undefined)?.author;
  const byKey = new Map(notes.flatMap(({ author, keys = [] }) => keys.map((key) => [key, author])));
  return (key) => byKey.get(key) ?? ofAll;
}

/** Undefined if the key was deleted, or its value is invalid. */
function parsed<Value>(schema: ZodType<Value>, kv: KeyValue | undefined): Value | undefined {
  return tryOr(() => kv && schema.parse(JSON.parse(kv.value)), undefined);
}

type Found = FactContent | FactContent[] | null;

const factsByKind: Readonly<Record<StoredKind, (event: StoreEvent) => Found>> = {
  network: (event) => networkFact(read<NetworkRecord>(event)),
  host: (event) => hostFact(read<HostRecord>(event)),
  endpoint(event) {
    const change = read<EndpointRecord>(event);
    return [endpointFact(change), deviceFact(change)].filter((fact) => fact !== null);
  },
  service: (event) => serviceFact(read<ServiceRecord>(event)),
  ports: (event) => portFacts(read<PortsRecord>(event)),
  policy: (event) => policyFacts(read<PolicyRecord>(event)),
  record: recordFact,
  kept: () => null,
};

function factOf(event: StoreEvent): Found {
  const stored = parseStoredKey(event.kv.key);
  if (stored !== undefined) return factsByKind[stored.kind](event);
  if (event.kv.key.startsWith(keys.problems)) return problemFact(event);
  if (event.kv.key === keys.lastForward) return forwardFact(event);
  if (event.kv.key === keys.lastAttempt) return attemptFact(event);
  if (event.kv.key === keys.lastStart) return startFact(event);
  if (event.kv.key === keys.lastRequest) return requestFact(event);
  if (event.kv.key.startsWith(keys.accessTokens)) return tokenFact(event);
  if (event.kv.key.startsWith(keys.joinTokens)) return joinTokenFact(event);
  return null;
}

interface Change<Item> {
  readonly before: Item | undefined;
  readonly after: Item | undefined;
}

/** An invalid record counts as missing. */
function read<Item>({ type, kv, previous }: StoreEvent): Change<Item> {
  return {
    before: previous === undefined ? undefined : (recordOf(previous) as Item | undefined),
    after: type === 'delete' ? undefined : (recordOf(kv) as Item | undefined),
  };
}

function recordOf(kv: KeyValue): unknown {
  return tryOr(() => changeOf(kv, 'put')?.record ?? undefined, undefined);
}

function networkFact({ before, after }: Change<NetworkRecord>): FactContent | null {
  const network = after ?? before;
  if (network === undefined) return null;
  const { id, name } = network;
  const facts = { networkId: id, name };
  if (before === undefined) return { event: networkCreatedEvent, subject: id, facts };
  if (after === undefined) return { event: networkDeletedEvent, subject: id, facts };
  const changed = changedFields(before, after);
  if (Object.keys(changed).length === 0) return null;
  // Labels may be too large for an event.
  if ('labels' in changed)
    changed['labels'] = Object.keys(changedFields(before.labels, after.labels)).slice(0, 64);
  return { event: networkUpdatedEvent, subject: id, facts: { ...facts, changed } };
}

function changedFields(before: Record<string, unknown>, after: Record<string, unknown>) {
  const names = Object.keys({ ...before, ...after }).filter(
    (name) => canonicalJson(before[name]) !== canonicalJson(after[name]),
  );
  return Object.fromEntries(names.map((name) => [name, after[name] ?? null]));
}

function endpointFact({ before, after }: Change<EndpointRecord>): FactContent | null {
  const endpoint = after ?? before;
  if (endpoint === undefined) return null;
  const { id, networkId, name, host, addresses, allowedAddresses } = endpoint;
  const told = (record: EndpointRecord): string =>
    [containerNameOf(record), record.allowedAddresses].join();
  if (before && after && told(before) === told(after)) return null;
  const written = before === undefined ? endpointAttachedEvent : endpointUpdatedEvent;
  const event = after === undefined ? endpointDetachedEvent : written;
  const sharedName = endpoint.shared?.name;
  const facts = { networkId, endpointId: id, name, sharedName, host, addresses };
  return { event, subject: id, facts: allowedAddresses ? { ...facts, allowedAddresses } : facts };
}

function deviceFact({ before, after }: Change<EndpointRecord>): FactContent | null {
  const endpoint = after ?? before;
  if (endpoint?.device === undefined) return null;
  const { id, networkId, name, host, addresses, device } = endpoint;
  const { publicKey, expiresAt } = device;
  const written = before === undefined ? deviceAddedEvent : deviceUpdatedEvent;
  const facts = { networkId, endpointId: id, name, host, addresses, publicKey, expiresAt };
  return { event: after === undefined ? deviceRemovedEvent : written, subject: id, facts };
}

function recordFact(stored: StoreEvent): FactContent | null {
  const { before, after } = read<DnsRecord>(stored);
  const { targets } = after ?? before ?? {};
  const [networkId, name] = splitServiceId(stored.kv.key.slice(keys.allRecords.length));
  const event = after === undefined ? recordRemovedEvent : recordAddedEvent;
  return targets ? { event, subject: networkId, facts: { networkId, name, targets } } : null;
}

function portFacts({ before, after }: Change<PortsRecord>): FactContent[] {
  const record = after ?? before;
  if (record === undefined) return [];
  const { networkId, name } = record;
  const factOfOnly = (event: EventContract, one?: PortsRecord, other?: PortsRecord) => {
    const both = new Set(other?.ports.map((port) => canonicalJson(port)));
    const ports = one?.ports.filter((port) => !both.has(canonicalJson(port))).map(formatPort) ?? [];
    return ports.length === 0
      ? []
      : [{ event, subject: networkId, facts: { networkId, name, ports } }];
  };
  return [
    ...factOfOnly(serviceUnpublishedEvent, before, after),
    ...factOfOnly(servicePublishedEvent, after, before),
  ];
}

const rulesOfEvent = 100;

/** The record is deleted only with its network. */
function policyFacts({ before, after }: Change<PolicyRecord>): FactContent[] {
  if (after === undefined) return [];
  const { networkId, cause } = after;
  const { added, removed } = ruleDifference(before?.rules ?? [], after.rules);
  const length = Math.ceil(Math.max(added.length, removed.length) / rulesOfEvent);
  return Array.from({ length }, (_, at) => {
    const part = (rules: typeof added) =>
      rules.slice(at * rulesOfEvent, (at + 1) * rulesOfEvent).map(ruleText);
    const facts = { networkId, added: part(added), removed: part(removed), request: cause.request };
    return { event: policyChangedEvent, subject: networkId, facts };
  });
}

function serviceFact({ before, after }: Change<ServiceRecord>): FactContent | null {
  const service = after ?? before;
  if (service === undefined) return null;
  const hasSameAddresses = before?.addresses?.join() === after?.addresses?.join();
  // It has only lost its last backend, or got one again.
  if (before?.isImplied && after?.isImplied && hasSameAddresses) return null;
  const changed = before === undefined ? serviceCreatedEvent : serviceUpdatedEvent;
  const event = after === undefined ? serviceDeletedEvent : changed;
  const { networkId, name, addresses = [], options, isImplied = false } = service;
  const facts = { networkId, name, addresses, isDeclared: !isImplied, ...(options && { options }) };
  return { event, subject: networkId, facts };
}

function problemFact({ type, kv, previous }: StoreEvent): FactContent | null {
  const problem = parsed(problemSchema, (type === 'delete' ? previous : kv) ?? kv);
  if (problem === undefined) return null;
  const { code, severity, subject, detail } = problem;
  const event = type === 'delete' ? problemEndedEvent : problemStartedEvent;
  return { event, subject, facts: { code, severity, subject, detail } };
}

function forwardFact({ kv }: StoreEvent): FactContent | null {
  const facts = parsed(forwardRecordSchema, kv);
  return facts ? { event: forwardOpenedEvent, subject: facts.endpointId, facts } : null;
}

function attemptFact({ kv }: StoreEvent): FactContent | null {
  const facts = parsed(attemptRecordSchema, kv);
  return facts ? { event: connectionTriedEvent, subject: facts.endpointId, facts } : null;
}

function startFact({ kv }: StoreEvent): FactContent | null {
  const start = parsed(reportStartContract.request, kv);
  if (start === undefined) return null;
  const { host, name } = start;
  return { event: hostContainerStartedEvent, subject: host, facts: { hostId: host, name } };
}

function requestFact({ kv }: StoreEvent): FactContent | null {
  const facts = parsed(requestRecordSchema, kv);
  return facts ? { event: requestAnsweredEvent, subject: facts.operation, facts } : null;
}

function tokenFact({ type, kv, previous }: StoreEvent): FactContent | null {
  const token = parsed(accessRecordSchema, type === 'put' ? kv : previous);
  if (token === undefined) return null;
  const { id, name, role } = token;
  const event = type === 'put' ? tokenCreatedEvent : tokenRevokedEvent;
  return { event, subject: id, facts: { id, name, role } };
}

/** Its record also changes with each use, and is deleted a day after its end. */
function joinTokenFact({ kv, previous }: StoreEvent): FactContent | null {
  const before = parsed(joinTokenRecordSchema, previous);
  const after = parsed(joinTokenRecordSchema, kv);
  if (after === undefined || (before && before.isRevoked === after.isRevoked)) return null;
  const { id, host, isRevoked } = after;
  const event = isRevoked ? joinTokenRevokedEvent : joinTokenCreatedEvent;
  return { event, subject: id, facts: { id, ...(host && { host }) } };
}

function keyFact(before: HostRecord, { id, tunnel }: HostRecord): FactContent | null {
  const [old, publicKey] = [before.tunnel, tunnel].map((each) => each?.keys[0]?.publicKey);
  if (old === undefined || publicKey === undefined || old === publicKey) return null;
  return { event: hostKeyRotatedEvent, subject: id, facts: { hostId: id, publicKey } };
}

function hostFact({ before, after }: Change<HostRecord>): FactContent | null {
  if (after === undefined) {
    if (before === undefined) return null;
    return { event: hostRemovedEvent, subject: before.id, facts: { hostId: before.id } };
  }
  const isUnchanged = before?.state === after.state && before.bootId === after.bootId;
  if (isUnchanged) return keyFact(before, after);
  const { id, reason } = after;
  const event = after.state === 'up' ? hostUpEvent : hostDownEvent;
  return { event, subject: id, facts: { hostId: id, ...(reason === undefined ? {} : { reason }) } };
}
