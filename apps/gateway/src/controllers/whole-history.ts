// Reads the store's history for HTTP clients, which accept answers of any size. A revision that is too large for one message
// arrives in chunks, which are joined here.

import { undefinedIf, type historyContract, type ReplyOf, type RequestOf } from '@skein/contracts';

type HistoryRequest = RequestOf<typeof historyContract>;
type HistoryReply = ReplyOf<typeof historyContract>;

export async function wholeHistory(
  ask: (request: HistoryRequest) => Promise<HistoryReply>,
  request: HistoryRequest,
): Promise<HistoryReply> {
  const whole = await ask(request).catch(undefinedIf('payload_too_large'));
  if (whole !== undefined) return whole;
  const first = await ask({ ...request, fromEvent: 0 });
  let page = first;
  while (page.nextEvent !== undefined) {
    const { nextRevision: fromRevision, nextEvent: fromEvent } = page;
    page = await ask({ ...request, fromRevision, fromEvent, limit: 1 });
    first.revisions.at(-1)?.events.push(...(page.revisions[0]?.events ?? []));
  }
  const { revision, compactRevision, revisions } = first;
  const { nextRevision } = page;
  return { revision, compactRevision, revisions, ...(nextRevision && { nextRevision }) };
}
