// `GET /v1/events` as JSON.

import { eventsContract, type HistoryEvent, type ReplyOf, type RequestOf } from '@skein/contracts';
import type { RouteContext } from '../routes/route';
import { wholeRevisions, type FeedRequest } from './event-feed';

const readAtOnce = 1_000;
const usualLimit = 100;

/** With a filter, it reads on until the page is full, since clients take a short page for the last. */
export async function pageOfEvents(
  ask: RouteContext['ask'],
  request: RequestOf<typeof eventsContract>,
  isShown: FeedRequest['isShown'],
): Promise<ReplyOf<typeof eventsContract>> {
  if (isShown === undefined) return ask(eventsContract, request);
  const { limit = usualLimit } = request;
  const shown: HistoryEvent[] = [];
  for (let { from } = request; ;) {
    const page = await ask(eventsContract, { ...request, from, limit: readAtOnce });
    const { events, resumeAt } = wholeRevisions(page.events, readAtOnce, from);
    shown.push(...events.filter(isShown));
    const isLast = page.events.length < readAtOnce || resumeAt > page.revision;
    if (isLast || shown.length >= limit) return { ...page, events: shown.slice(0, limit) };
    from = resumeAt;
  }
}
