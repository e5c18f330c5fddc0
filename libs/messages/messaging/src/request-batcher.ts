// Sends concurrent requests in one message. Each keeps its own id, reply and error. A message costs each of the three processes on its path
// about 0.3 ms, a request in it 0.05 ms. With 512 concurrent attaches, this halves the CPU time.

import {
  SkeinError,
  type Author,
  type Contract,
  type EachContract,
  type ReplyOf,
  type RequestOf,
} from '@skein/contracts';
import type { Time } from '@skein/basics';
import type { Messenger } from './messenger';
import { onBehalfOf, type RequestContext } from './request-context';

export interface BatchedRequest<C extends Contract> {
  readonly body: RequestOf<C>;
  readonly requestId: string;
  readonly timeoutMs: number;
  /** A message has one author, so all requests of a lane must have the same. */
  readonly author?: Author | undefined;
  /** Called before the request is sent again although an earlier attempt may have been received. */
  readonly onRepeat?: (() => void) | undefined;
}

interface Waiting<C extends Contract> extends BatchedRequest<C> {
  readonly characters: number;
  readonly resolve: (reply: ReplyOf<C>) => void;
  readonly reject: (thrown: unknown) => void;
}

interface Lane<C extends Contract> {
  queue: Waiting<C>[];
  inFlight: number;
  isScheduled: boolean;
}

/** Maximum number of messages of one lane in flight. Further requests are collected meanwhile. */
const maxInFlight = 3;
/** A message that takes longer no longer counts, so that it does not delay others. */
const slowMessageMs = 150;
/** Limits that keep a message and its reply below NATS' message size. */
const maxCharacters = 128 * 1_024;
const maxRequests = 256;

export class RequestBatcher<C extends Contract> {
  readonly #lanes = new Map<string, Lane<C>>();

  constructor(
    private readonly messenger: Pick<Messenger, 'request'>,
    private readonly each: EachContract<C>,
    private readonly time: Pick<Time, 'after' | 'soon'>,
  ) {}

  /** Requests of one lane may share a message, which is answered when all of them are finished. */
  request(lane: string, request: BatchedRequest<C>): Promise<ReplyOf<C>> {
    return new Promise((resolve, reject) => {
      const found = this.#lanes.getOrInsert(lane, { queue: [], inFlight: 0, isScheduled: false });
      const characters = JSON.stringify(request.body).length;
      // V8 is ten times slower if fields follow the spread.
      found.queue.push({ characters, resolve, reject, ...request });
      this.#schedule(lane, found);
    });
  }

  #schedule(name: string, lane: Lane<C>): void {
    if (lane.isScheduled) return;
    lane.isScheduled = true;
    this.time.soon(() => {
      lane.isScheduled = false;
      while (lane.queue.length > 0 && lane.inFlight < maxInFlight) this.#send(name, lane);
      if (lane.queue.length === 0 && lane.inFlight === 0) this.#lanes.delete(name);
    });
  }

  #send(name: string, lane: Lane<C>): void {
    let characters = 0;
    let count = 0;
    for (const waiting of lane.queue) {
      characters += waiting.characters;
      if (count > 0 && (characters > maxCharacters || count >= maxRequests)) break;
      count += 1;
    }
    const batch = lane.queue.splice(0, count);
    let isCounted = true;
    const done = (): void => {
      if (!isCounted) return;
      isCounted = false;
      cancel();
      lane.inFlight -= 1;
      this.#schedule(name, lane);
    };
    const cancel = this.time.after(slowMessageMs, done);
    lane.inFlight += 1;
    void this.#ask(batch).finally(done);
  }

  async #ask(batch: readonly Waiting<C>[]): Promise<void> {
    const options = {
      ...onBehalfOf(batch.map(({ requestId }) => requestId)),
      timeoutMs: Math.max(...batch.map(({ timeoutMs }) => timeoutMs)),
      retryUnavailable: true,
      forUser: true,
      author: batch[0]?.author,
      onRepeat: () => batch.forEach(({ onRepeat }) => onRepeat?.()),
    };
    const [first] = batch;
    try {
      if (first !== undefined && batch.length === 1) {
        first.resolve(await this.messenger.request(this.each.one, first.body, options));
        return;
      }
      const requests = batch.map(({ requestId, body }) => ({ requestId, body }));
      const reply = await this.messenger.request(this.each, { requests } as never, options);
      const { replies } = reply as { replies: EachReply<C>[] };
      for (const [at, { resolve, reject }] of batch.entries()) {
        const own = replies[at];
        if (own === undefined) reject(new SkeinError('unknown_outcome', 'The reply is incomplete'));
        else if (own.ok) resolve(own.reply);
        else reject(SkeinError.fromBody(own.error));
      }
    } catch (thrown) {
      for (const { reject } of batch) reject(thrown);
    }
  }
}

type EachReply<C extends Contract> =
  | { readonly ok: true; readonly reply: ReplyOf<C> }
  | { readonly ok: false; readonly error: Parameters<typeof SkeinError.fromBody>[0] };

/** The server side: handles each request in a message separately. */
export function answerEach<Body, Reply>(
  handle: (body: Body, context: RequestContext) => Promise<Reply>,
): (message: unknown, context: RequestContext) => Promise<never> {
  return async (message, context) => {
    const { requests } = message as { requests: { requestId: string; body: Body }[] };
    const replies = await Promise.all(
      requests.map(async ({ requestId, body }) => {
        try {
          const reply = await handle(body, { ...context, requestId, alsoFor: [] });
          return { ok: true, reply };
        } catch (thrown) {
          return { ok: false, error: SkeinError.from(thrown).toBody() };
        }
      }),
    );
    return { replies } as never;
  };
}
