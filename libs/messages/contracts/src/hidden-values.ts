// What the role `viewer` does not get of the state. The labels and variables of containers may hold passwords and their hashes. An
// operator gets them, since backups have them too.

import { tryOr } from '@skein/basics';
import { composeLabelPrefix } from '@skein/share';
import type { EndpointRecord } from './state';
import { keys } from './state-keys';
import type { KeyValue, RevisionEvents } from './store';

const hidden = '(hidden)';

/** Stored answers to the requests of others may have any value. */
export const hiddenPrefixes = [keys.allEndpoints, keys.idempotency('')] as const;

type Labeled = Pick<EndpointRecord, 'labels' | 'listings'>;

/** Keeps the names of all labels, and the values of those of Skein and of Compose. */
export function withHiddenLabels<Endpoint extends Labeled>(endpoint: Endpoint): Endpoint {
  const isShown = (key: string): boolean =>
    key.startsWith('skein.') || key.startsWith(composeLabelPrefix);
  const labels = Object.entries(endpoint.labels).map(([key, value]) => [
    key,
    isShown(key) ? value : hidden,
  ]);
  return { ...endpoint, labels: Object.fromEntries(labels), listings: undefined };
}

export function withHiddenValue(kv: KeyValue): KeyValue {
  if (kv.value === '' || !hiddenPrefixes.some((prefix) => kv.key.startsWith(prefix))) return kv;
  const shown = kv.key.startsWith(keys.allEndpoints) ? shownEndpoint(kv.value) : hidden;
  return { ...kv, value: shown };
}

function shownEndpoint(value: string): string {
  // Nothing tells which part of a damaged record may be shown.
  return tryOr(() => JSON.stringify(withHiddenLabels(JSON.parse(value) as Labeled)), hidden);
}

export function withHiddenValues(revisions: readonly RevisionEvents[]): RevisionEvents[] {
  return revisions.map(({ events, ...revision }) => ({
    ...revision,
    events: events.map(({ kv, previous, ...event }) => ({
      ...event,
      kv: withHiddenValue(kv),
      ...(previous && { previous: withHiddenValue(previous) }),
    })),
  }));
}
