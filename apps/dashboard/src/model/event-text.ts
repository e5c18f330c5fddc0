// Says in one line what an event has changed, and where. Pure.

import type { HistoryEvent } from '@skein/contracts';
import type { RuleText } from '@skein/share';
import { withShortProjects } from './names-text';

const maxSearchLength = 256;

/** The fields of events that say what has changed, in the order in which they are shown. */
const shownFields = [
  'path',
  'role',
  'addresses',
  'allowedAddresses',
  'targets',
  'target',
  'port',
  'ports',
  'options',
  'changed',
  'reason',
  'detail',
];

/** Such as `Endpoint attached`. A request is named after what it does, as in `Drain host`. */
export function eventTitle({ type, subject }: Pick<HistoryEvent, 'type' | 'subject'>): string {
  const name = type === 'request.answered' ? subject : type;
  const words = name.replaceAll(/[.-]|(?=[A-Z])/g, ' ').toLowerCase();
  return words.charAt(0).toUpperCase() + words.slice(1);
}

/** `networkNames`: by id, also those of deleted networks. */
export function eventText(
  { type, subject, body }: HistoryEvent,
  networkNames: ReadonlyMap<string, string>,
): string {
  const { name, sharedName, host, networkId, added = [], removed = [] } = body;
  const isInNetwork = typeof networkId === 'string' && !type.startsWith('network.');
  const place = [
    valueText(sharedName ?? name ?? (isInNetwork || type === 'request.answered' ? '' : subject)),
    isInNetwork && `in ${networkNames.get(networkId) ?? networkId}`,
    typeof host === 'string' && `on ${host}`,
  ];
  const changes = [
    ...(removed as RuleText[]).map((rule) => `removed ${ruleText(rule)}`),
    ...(added as RuleText[]).map((rule) => `added ${ruleText(rule)}`),
    ...shownFields.map((field) => valueText(body[field] ?? '')),
  ];
  return [place.filter(Boolean).join(' '), ...changes].filter(Boolean).join(' · ');
}

function ruleText({ name, from, to, ports }: RuleText): string {
  return `rule ${name}: ${withShortProjects(`${from} → ${to}`)}, ${ports?.join(', ') ?? 'all ports'}`;
}

function valueText(value: unknown): string {
  if (Array.isArray(value)) return value.map(valueText).join(', ');
  if (typeof value !== 'object' || value === null) return String(value ?? 'none');
  return Object.entries(value)
    .filter(([field]) => field !== 'revision')
    .map(([field, inner]) => `${field}: ${valueText(inner)}`)
    .join(', ');
}

/** The rows have these words, and the stored events do not. Each stands for its value. */
const wordsOfRows = new Map([
  ['rule', 'policy'],
  ['manager', 'root'],
  ...['a', 'by', 'in', 'on', '·', '→'].map((word) => [word, ''] as const),
]);

/** Returns the search that finds the events whose rows have these words. */
export function eventSearch(words: readonly string[]): string {
  const stored = words.map((word) => (wordsOfRows.get(word) ?? word).replace(/[:,]$/, ''));
  return (stored.join(' ').trim() || words.join(' ')).slice(0, maxSearchLength);
}
