// Past changes of keys, limited to one message.

import {
  jsonBytes,
  maxHistoryRevisions,
  SkeinError,
  type historyContract,
  type ParsedRequestOf,
  type ReplyOf,
  type RevisionEvents,
} from '@skein/contracts';
import { maxReplyBytes, replyOrThrow, spanOf, type Store } from '@skein/store';

type HistoryRequest = ParsedRequestOf<typeof historyContract>;
type HistoryReply = ReplyOf<typeof historyContract>;

/** Revisions read at a time. */
const stride = 1_000;

export function historyOf(store: Store, request: HistoryRequest): HistoryReply {
  const { fromRevision, fromEvent = 0, limit = maxHistoryRevisions, previous, ...span } = request;
  const { revision, compactRevision } = store.status;
  const start = fromRevision || compactRevision + 1;
  const revisions: RevisionEvents[] = [];
  const reply = { revision, compactRevision, revisions };
  let from = start;
  let bytes = 0;
  while (from <= revision && revisions.length < limit) {
    const query = { from, span: spanOf(span), limit: stride, maxCharacters: maxReplyBytes };
    const slice = replyOrThrow(store.eventsSince({ ...query, previous: previous === true }));
    for (const whole of slice.revisions) {
      const skipped = whole.revision === start ? fromEvent : 0;
      const entry = { ...whole, events: whole.events.slice(skipped) };
      const size = jsonBytes(entry);
      if (revisions.length > 0 && (revisions.length >= limit || bytes + size > maxReplyBytes)) {
        return { ...reply, nextRevision: entry.revision };
      }
      if (size > maxReplyBytes) {
        if (request.fromEvent === undefined) throw tooLarge(entry.revision);
        const events = fittingEvents(entry);
        const nextEvent = skipped + events.length;
        revisions.push({ ...entry, events });
        if (nextEvent < whole.events.length) {
          return { ...reply, nextRevision: entry.revision, nextEvent };
        }
        bytes = maxReplyBytes;
        continue;
      }
      revisions.push(entry);
      bytes += size;
    }
    from = slice.through + 1;
  }
  return from <= revision ? { ...reply, nextRevision: from } : reply;
}

/** The first events that fit, and at least one. */
function fittingEvents({ events }: RevisionEvents): RevisionEvents['events'] {
  let bytes = 0;
  const end = events.findIndex((event, at) => {
    bytes += jsonBytes(event);
    return at > 0 && bytes > maxReplyBytes;
  });
  return end < 0 ? events : events.slice(0, end);
}

function tooLarge(revision: number): SkeinError {
  const message = `Revision ${revision} is too large for one answer: request it in parts with 'fromEvent', starting at 0`;
  const facts = { revision, limitBytes: maxReplyBytes };
  return new SkeinError('payload_too_large', message, { field: 'fromEvent', facts });
}
