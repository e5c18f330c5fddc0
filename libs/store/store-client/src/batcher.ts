// Collects the requests of one iteration, and those made while batches are in flight, into one
// message. A single request is sent without a batch. Each request has its own deadline, answer and
// error. The caller decides about retries.

import {
  batchContract,
  batchedContracts,
  type BatchedReply,
  type BatchedType,
  maxBatchCharacters,
  maxBatchRequests,
  type Contract,
  type ReplyOf,
  type RequestOf,
  SkeinError,
} from '@skein/contracts';
import { Deadline, onBehalfOf, type OnBehalfOf } from '@skein/messaging';

export interface BatcherPorts {
  /** Sends a request as a message of its own. */
  request<C extends Contract>(
    contract: C,
    body: RequestOf<C>,
    deadline: Deadline,
    onBehalf: OnBehalfOf,
  ): Promise<ReplyOf<C>>;
}

/** Batches of one kind in flight: the server handles one while the next is being transferred. */
export const maxBatchesInFlight = 2;

interface Waiting {
  readonly type: BatchedType;
  readonly body: object;
  readonly size: number;
  readonly deadline: Deadline;
  readonly onBehalf: OnBehalfOf;
  readonly resolve: (reply: unknown) => void;
  readonly reject: (error: SkeinError) => void;
  isSent: boolean;
}

/** There is one for reads and one for writes, so that they do not wait for each other. */
export class Batcher {
  private queue: Waiting[] = [];
  private readonly unanswered = new Set<Waiting>();
  private inFlight = 0;
  private generation = 0;
  private isScheduled = false;
  private timer: NodeJS.Timeout | undefined;
  private timerAt = Infinity;

  constructor(
    private readonly ports: BatcherPorts,
    private readonly isForWrites: boolean,
  ) {}

  send<T extends BatchedType>(
    type: T,
    body: RequestOf<(typeof batchedContracts)[T]>,
    deadline: Deadline,
    onBehalf: OnBehalfOf,
  ): Promise<ReplyOf<(typeof batchedContracts)[T]>> {
    return new Promise((resolve, reject) => {
      const size = sizeOf(body);
      const answered = resolve as (reply: unknown) => void;
      const call = { type, body, size, deadline, onBehalf };
      const waiting = { ...call, resolve: answered, reject, isSent: false };
      this.queue.push(waiting);
      this.unanswered.add(waiting);
      this.watchDeadline(deadline);
      this.schedule();
    });
  }

  /** To be called when there is a new leader. The previous one may never answer its batches, so they no longer count as in flight. */
  leaderChanged(): void {
    this.generation += 1;
    this.inFlight = 0;
    this.schedule();
  }

  private schedule(): void {
    if (this.isScheduled || this.queue.length === 0 || this.inFlight >= maxBatchesInFlight) return;
    this.isScheduled = true;
    // After all microtasks of the iteration, so that requests caused by the answers of one batch
    // share a message.
    queueMicrotask(() => process.nextTick(() => this.flush()));
  }

  private flush(): void {
    this.isScheduled = false;
    while (this.queue.length > 0 && this.inFlight < maxBatchesInFlight) {
      const batch = this.take();
      if (batch.length === 0) continue;
      const { generation } = this;
      this.inFlight += 1;
      void this.deliver(batch).finally(() => {
        if (generation === this.generation) this.inFlight -= 1;
        this.schedule();
      });
    }
  }

  /** Takes requests in order. Leaves out requests that have timed out. */
  private take(): Waiting[] {
    let size = 0;
    let taken = 0;
    for (const waiting of this.queue) {
      size += waiting.size;
      if (taken > 0 && (size > maxBatchCharacters || taken >= maxBatchRequests)) break;
      taken += 1;
    }
    const batch = this.queue.splice(0, taken).filter((waiting) => this.unanswered.has(waiting));
    for (const waiting of batch) waiting.isSent = true;
    return batch;
  }

  private async deliver(batch: readonly Waiting[]): Promise<void> {
    const [first] = batch;
    if (batch.length === 1 && first !== undefined) return this.sendAlone(first);
    const last = batch.map(({ deadline }) => deadline).reduce(later);
    const requests = batch.map(({ type, body }) => ({ type, ...body }));
    const all = onBehalfOf(
      batch.flatMap(({ onBehalf: { requestId, alsoFor = [] } }) => [requestId, ...alsoFor]),
    );
    try {
      const { replies } = await this.ports.request(batchContract, { requests }, last, all);
      const alone = batch.filter((waiting, at) => !this.takeReply(waiting, replies[at]));
      await Promise.all(alone.map((waiting) => this.sendAlone(waiting)));
    } catch (thrown) {
      for (const waiting of batch) this.refuse(waiting, SkeinError.from(thrown));
    }
  }

  /** Returns false if the batch contains no answer to the request, which must then be sent by itself. */
  private takeReply(waiting: Waiting, reply: BatchedReply | undefined): boolean {
    if (reply?.ok === true) this.settle(waiting, () => waiting.resolve(reply.reply));
    else if (reply?.ok === false) this.refuse(waiting, SkeinError.fromBody(reply.error));
    else return false;
    return true;
  }

  private async sendAlone(waiting: Waiting): Promise<void> {
    const { type, body, deadline, onBehalf } = waiting;
    try {
      const contract: Contract = batchedContracts[type];
      const reply = await this.ports.request(contract, body, deadline, onBehalf);
      this.settle(waiting, () => waiting.resolve(reply));
    } catch (thrown) {
      this.refuse(waiting, SkeinError.from(thrown));
    }
  }

  private refuse(waiting: Waiting, error: SkeinError): void {
    // `unknown_outcome` describes the whole batch. A read changes nothing, so it has only timed out.
    const isReadTimeout = error.code === 'unknown_outcome' && !this.isForWrites;
    this.settle(waiting, () => waiting.reject(isReadTimeout ? noAnswer(false) : error));
  }

  private settle(waiting: Waiting, act: () => void): void {
    if (!this.unanswered.delete(waiting)) return;
    if (this.unanswered.size === 0) this.stopTimer();
    act();
  }

  /** Sets the single timer to the earliest deadline. */
  private watchDeadline(deadline: Deadline): void {
    const remainingMs = deadline.remainingMs();
    const at = performance.now() + remainingMs;
    if (at >= this.timerAt) return;
    this.stopTimer();
    this.timerAt = at;
    this.timer = setTimeout(() => this.expire(), Math.max(1, Math.ceil(remainingMs)));
  }

  private stopTimer(): void {
    clearTimeout(this.timer);
    this.timerAt = Infinity;
  }

  private expire(): void {
    this.timerAt = Infinity;
    for (const waiting of [...this.unanswered]) {
      if (!waiting.deadline.expired) this.watchDeadline(waiting.deadline);
      else if (waiting.isSent) this.refuse(waiting, noAnswer(this.isForWrites));
      else this.refuse(waiting, notSent());
    }
  }
}

function noAnswer(isWrite: boolean): SkeinError {
  return isWrite
    ? new SkeinError('unknown_outcome', 'Request timed out; its outcome is unknown')
    : new SkeinError('deadline_exceeded', 'Request timed out');
}

const notSent = () => new SkeinError('unavailable', 'Timed out before the request was sent');

function later(one: Deadline, other: Deadline): Deadline {
  return Deadline.earlier(one, other) === one ? other : one;
}

/** JSON characters of a field in addition to its value. */
const fieldCharacters = 16;

/** Estimates the length of a request as JSON, without escapes. It is cheap, and never much too low. */
function sizeOf(value: unknown): number {
  if (typeof value === 'string') return value.length + 2;
  if (typeof value !== 'object' || value === null) return 8;
  let size = 2;
  if (Array.isArray(value)) {
    for (const each of value) size += sizeOf(each) + 1;
    return size;
  }
  for (const name in value) {
    size += fieldCharacters + sizeOf((value as Record<string, unknown>)[name]);
  }
  return size;
}
