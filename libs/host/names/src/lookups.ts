// Reads where the answer of an outside name server sends its client: to addresses, and to further
// names, such as the server of an SRV record. Records that do not belong to the question are
// ignored.

import type { Answer } from 'dns-packet';
import { formatAddress, parseAddress } from '@skein/ip';
import { isDomainPattern } from '@skein/share';
import { decode, type Question } from './dns-message';

/** The targets that a client has got for one name and one type of record. */
export interface Lookup {
  readonly name: string;
  readonly type: string;
  /** Each target is an address or a name. */
  readonly targets: readonly { readonly target: string; readonly ttlSeconds: number }[];
}

/** The names behind a new connection to an address. */
export interface NamesOfAddress {
  /** The names that the connection was probably made for. */
  readonly asked: readonly string[];
  /** The names whose rules open the address, the latest first. */
  readonly all: readonly string[];
}

/** SVCB and HTTPS (RFC 9460), which the parser does not know. */
const bindingTypes = new Set(['UNKNOWN_64', 'UNKNOWN_65']);
/** The labels before the name of a service, as in `_http._tcp.deb.debian.org` (RFC 8552). */
const serviceLabels = /^(_[^.]*\.)+/;

/** No name of a lookup ends like an address. */
export const isAddressTarget = (target: string): boolean => /:|\.\d+$/.test(target);

/** Names get into suggested rules, so a container must not write a pattern or other text there. */
export const isPlainName = (name: string): boolean =>
  isDomainPattern(name) && !name.includes('*') && !isAddressTarget(name);

/** Returns the names of which a rule must match one: the asked one, and that of its service. */
export const namesInQuestion = (name: string): string[] => [
  ...new Set([name.toLowerCase(), name.toLowerCase().replace(serviceLabels, '')]),
];

export function lookupsIn(answer: Buffer, question: Pick<Question, 'name' | 'type'>): Lookup[] {
  const name = question.name.toLowerCase();
  if (!isPlainName(name)) return [];
  const { answers = [], additionals = [] } = decode(answer) ?? {};
  const chain = aliasChain(answers, name);
  const own = answers.filter((record) => chain.includes(record.name.toLowerCase()));
  const servers = own.flatMap((record) => targetOf(record, serverIn(record)));
  // A client may take the servers' addresses from the same answer. They count only for the asked
  // name, since its name server need not be that of the servers.
  const ofServers = additionals.filter((record) =>
    servers.some(({ target }) => target === record.name.toLowerCase()),
  );
  const targets = [...servers, ...[...own, ...ofServers].flatMap(addressIn)];
  const service = servers.length > 0 ? name.replace(serviceLabels, '') : name;
  const canonical = chain.slice(1).slice(-1).filter(isPlainName);
  return [
    ...[...new Set([name, service])]
      .filter(isPlainName)
      .map((asked) => ({ name: asked, type: question.type, targets })),
    { name, type: 'CNAME', targets: canonical.map((target) => ({ target, ttlSeconds: 0 })) },
  ].filter((lookup) => lookup.targets.length > 0);
}

/** Returns the name, and the names that its CNAME records lead through. */
function aliasChain(records: readonly Answer[], name: string): string[] {
  const aliases = new Map(
    records.flatMap((record) =>
      record.type === 'CNAME' ? [[record.name.toLowerCase(), record.data.toLowerCase()]] : [],
    ),
  );
  const chain = new Set([name]);
  // A set also visits what is added meanwhile, and each name only once.
  for (const link of chain) chain.add(aliases.get(link) ?? link);
  return [...chain];
}

function addressIn(record: Answer): Lookup['targets'] {
  if (record.type !== 'A' && record.type !== 'AAAA') return [];
  const parsed = parseAddress(record.data);
  return parsed.ok ? [{ target: formatAddress(parsed.value), ttlSeconds: record.ttl ?? 0 }] : [];
}

function targetOf(record: Answer, server = ''): Lookup['targets'] {
  const target = server.toLowerCase();
  const ttlSeconds = 'ttl' in record ? (record.ttl ?? 0) : 0;
  return isPlainName(target) ? [{ target, ttlSeconds }] : [];
}

function serverIn(record: Answer): string | undefined {
  if (record.type === 'SRV') return record.data.target;
  if (record.type === 'MX') return record.data.exchange;
  if (record.type === 'NAPTR') return record.data.replacement;
  const data = bindingTypes.has(record.type) && 'data' in record ? record.data : undefined;
  if (!Buffer.isBuffer(data)) return undefined;
  // The name follows two bytes of priority, and is never compressed.
  const labels: string[] = [];
  for (let at = 2, length; (length = data[at] ?? 0) > 0; at += length + 1)
    labels.push(data.toString('latin1', at + 1, at + 1 + length));
  return labels.join('.');
}
