// Past events. An answer waits until the history has reached the view's revision.

import type { ParsedRequestOf, ReplyOf, eventsContract } from '@skein/contracts';
import type { FreshView } from '@skein/registry';
import type { HistoryStore } from './history-store';
import type { HistoryWriter } from './history-writer';

/** How long a request waits for that. */
const catchUpMs = 1_000;

export class EventHistory {
  constructor(
    private readonly view: FreshView,
    private readonly store: HistoryStore,
    private readonly writer: HistoryWriter,
  ) {}

  /** The answer contains all events up to its `revision`, unless the limit shortened the list. */
  async since(
    request: ParsedRequestOf<typeof eventsContract>,
  ): Promise<ReplyOf<typeof eventsContract>> {
    await this.writer.reached(this.view.revision, catchUpMs);
    const revision = this.writer.written;
    return { events: await this.store.events(request), revision };
  }
}
