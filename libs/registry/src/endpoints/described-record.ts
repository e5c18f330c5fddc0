// Applies a host's description of a container to the record of its endpoint. Pure. One endpoint holds each name of a network, so that a
// name in a request means one endpoint. Containers that have the same name or alias share it with the holder.

import type { EndpointDescription, EndpointRecord } from '@skein/contracts';
import { hashText, hashToHex } from '@skein/share';

export type Draft = Omit<EndpointRecord, 'addresses' | 'mac'>;

export interface TakenName {
  readonly name: string;
  /** The endpoint that holds it. */
  readonly endpointId: string;
}

export function describedRecord<Record extends Draft>(
  {
    service: former,
    shared,
    unready,
    defaultRoutes,
    hostPorts,
    checks,
    checkFaults,
    listings: formerListings,
    ...record
  }: Record,
  description: EndpointDescription,
  holderOf: (name: string) => string | undefined,
): { readonly next: Record; readonly taken: TakenName[] } {
  // Only then has the runtime told everything. Before, the service was a guess from the labels.
  const isComplete = description.container !== undefined && description.aliases !== undefined;
  const {
    service = isComplete ? undefined : former,
    labels,
    container,
    sandbox,
    isIpv6Disabled,
    listings = formerListings,
    readiness = unready ?? 'ready',
  } = description;
  const name = description.name ?? shared?.name ?? record.name;
  const all = description.aliases ?? [...record.aliases, ...(shared?.aliases ?? [])];
  const aliases = [...new Set(all)].filter((alias) => alias !== name);
  const taken = [name, ...aliases].flatMap((each): TakenName[] => {
    const endpointId = holderOf(each) ?? record.id;
    return endpointId === record.id ? [] : [{ name: each, endpointId }];
  });
  const isTaken = (each: string): boolean => taken.some((other) => other.name === each);
  const nextShared = { ...(isTaken(name) ? { name } : {}), aliases: aliases.filter(isTaken) };
  const next: Draft = {
    ...record,
    name: isTaken(name) ? generatedName(record) : name,
    aliases: aliases.filter((alias) => !isTaken(alias)),
    ...(taken.length === 0 ? {} : { shared: nextShared }),
    ...(service === undefined ? {} : { service }),
    ...(labels === undefined ? {} : { labels }),
    ...(container === undefined ? {} : { container }),
    ...(sandbox === undefined ? {} : { sandbox }),
    ...(isIpv6Disabled === undefined ? {} : { isIpv6Disabled }),
    ...(listings && { listings }),
    ...(readiness === 'ready' ? {} : { unready: readiness }),
    ...withoutEmpty({
      defaultRoutes: description.defaultRoutes?.toSorted() ?? defaultRoutes,
      hostPorts: description.hostPorts ?? hostPorts,
      checks: description.checks ?? checks,
      checkFaults: description.checkFaults ?? checkFaults,
    }),
  };
  return { next: next as Record, taken };
}

/** So that a report of nothing causes no write. */
function withoutEmpty<T extends { [field: string]: object | undefined }>(fields: T): Partial<T> {
  const kept = Object.entries(fields).filter(([, value]) => Object.keys(value ?? {}).length > 0);
  return Object.fromEntries(kept) as Partial<T>;
}

/** A renamed container must not keep its former name. */
export function generatedName({ id, name }: Pick<EndpointRecord, 'id' | 'name'>): string {
  return name.startsWith('ep-') ? name : longNameOf(id);
}

/** Depends on the whole id, and is long enough to be unique in a full network. */
export function longNameOf(id: string): string {
  return `ep-${hashToHex(hashText(id)).slice(0, 12)}`;
}

/** Whether the runtime has said which container has the endpoint, now or before. */
export function isNamed({ name }: EndpointDescription, { container }: Draft): boolean {
  return name !== undefined || container !== undefined;
}
