// The newest events of the history, or those that a search finds. It grows at both ends: by new
// events when it is refreshed, and by older ones on demand.

import { Mutex } from '@skein/basics';
import type { HistoryEvent } from '@skein/contracts';
import type { GatewayClient } from '@skein/gateway-client';

const firstEvents = 200;
const pageSize = 1_000;
/** A browser gets slow with more. */
export const maxEvents = 20_000;

const isAfter = (one: HistoryEvent, other: HistoryEvent): boolean =>
  (one.revision - other.revision || one.position - other.position) > 0;

export class EventList {
  /** The newest is first. */
  events: readonly HistoryEvent[] = [];
  /** Whether it has all events, back to the first. */
  isWhole = false;
  #older: string | undefined;
  #isClosed = false;
  readonly #mutex = new Mutex();

  /** `onChange` is called after each page. */
  constructor(
    private readonly client: Pick<GatewayClient, 'get'>,
    private readonly search: string | undefined,
    private readonly onChange: () => void,
  ) {}

  /** Reads the first events, and later the new ones. */
  refresh(): Promise<void> {
    return this.#mutex.pass(async () => {
      if (this.#older !== undefined || this.isWhole) return this.#readNew();
      await this.#readOlder(() => this.events.length >= firstEvents, firstEvents);
    });
  }

  /** Reads older events until there are enough, or as many as the page can hold. */
  extend(isEnough: (events: readonly HistoryEvent[]) => boolean): Promise<void> {
    return this.#mutex.pass(() => this.#readOlder(() => isEnough(this.events), pageSize));
  }

  close(): void {
    this.#isClosed = true;
  }

  async #readOlder(isEnough: () => boolean, limit: number): Promise<void> {
    while (!isEnough() && !this.isWhole && !this.#isClosed && this.events.length < maxEvents) {
      const { events, older } = await this.#page(this.#older, limit);
      this.events = [...this.events, ...events];
      this.#older = older;
      this.isWhole = older === undefined;
      this.onChange();
    }
  }

  async #readNew(): Promise<void> {
    const [known] = this.events;
    const fresh: HistoryEvent[] = [];
    let before: string | undefined;
    do {
      const { events, older } = await this.#page(before, before ? pageSize : 20);
      const unknown = events.filter((event) => known === undefined || isAfter(event, known));
      fresh.push(...unknown);
      // A search has read all that is older already.
      before = unknown.length < events.length || events.length === 0 ? undefined : older;
    } while (before !== undefined && fresh.length < maxEvents);
    // After a long pause, the known events would follow a gap.
    if (before !== undefined) [this.events, this.#older, this.isWhole] = [[], before, false];
    if (fresh.length > 0) this.events = [...fresh, ...this.events];
    this.onChange();
  }

  #page(before: string | undefined, limit: number) {
    return this.client.get('/v1/events/newest', { before, limit, search: this.search });
  }
}
