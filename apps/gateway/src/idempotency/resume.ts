// Resumes a request that has locked its idempotency key but has no answer, for example because its
// gateway crashed. All attempts use the ids of the first one. So a route can find its effect in the
// store's history, even if it has been undone since.

import { createHash, randomUUID } from 'node:crypto';
import {
  historyContract,
  SkeinError,
  type ErrorCode,
  type ReplyOf,
  type RequestOf,
  type RevisionEvents,
} from '@skein/contracts';

/** Common to all attempts of a request with an idempotency key. */
export interface Execution {
  /** Random. The ids that the gateway chooses are derived from it. */
  readonly owner: string;
  readonly requestId: string;
  /** Absent in the first attempt. In later ones, a revision before any effect of the request. */
  readonly resumedFrom?: number;
}

type Change = RevisionEvents['events'][number];
type History = typeof historyContract;
interface ResumeContext {
  readonly ask: (contract: History, body: RequestOf<History>) => Promise<ReplyOf<History>>;
  readonly markReplayed: () => void;
}
type Span = { readonly key: string; readonly prefix?: true };

export class Resumption<Reply> {
  /** `run` calls the route's method. */
  constructor(
    readonly run: () => Promise<Reply>,
    private readonly context: ResumeContext,
    private readonly fromRevision: number,
  ) {}

  /** Changes since the request began, oldest first. Throws `unknown_outcome` if they have been compacted. */
  async *changes(span: Span): AsyncGenerator<Change> {
    let from = { fromRevision: this.fromRevision + 1, fromEvent: 0 };
    for (;;) {
      const page = await this.context
        .ask(historyContract, { ...span, ...from })
        .catch(unknownIf('revision_compacted'));
      for (const { events } of page.revisions) yield* events;
      if (page.nextRevision === undefined) return;
      from = { fromRevision: page.nextRevision, fromEvent: page.nextEvent ?? 0 };
    }
  }

  /** Runs the request unless `replyTo` recognizes a write of an earlier attempt. */
  async unlessWritten<Value>(
    span: Span,
    replyTo: (value: Value, revision: number) => Promise<Reply | undefined> | Reply | undefined,
  ): Promise<Reply> {
    const find = async (): Promise<Reply | undefined> => {
      for await (const { type, kv } of this.changes(span)) {
        if (type !== 'put') continue;
        const reply = await replyTo(JSON.parse(kv.value) as Value, kv.modRevision);
        if (reply === undefined) continue;
        this.context.markReplayed();
        return reply;
      }
      return undefined;
    };
    const earlier = await find();
    if (earlier !== undefined) return earlier;
    try {
      return await this.run();
    } catch (thrown) {
      // An earlier attempt may have been committed just now.
      const late = await find();
      if (late === undefined) throw thrown;
      return late;
    }
  }
}

/** An id that is valid in keys, subjects and names. Random without an execution. */
export function idOf(execution: Execution | undefined, index: number): string {
  // Unlike `randomBytes`, `randomUUID` gets its bytes in bulk. Its first and last group are fully random.
  if (execution === undefined) return randomUUID().replace(/-.*-/, '');
  return createHash('sha256').update(`${execution.owner} ${index}`).digest('hex').slice(0, 20);
}

/** For an error that leaves open whether an earlier attempt took effect. For use in `catch`. */
export function unknownIf(code: ErrorCode): (thrown: unknown) => never {
  return (thrown) => {
    throw SkeinError.from(thrown).code === code ? unknownOutcome() : thrown;
  };
}

export function unknownOutcome(): SkeinError {
  const message =
    'The first request with this key was never answered: check whether it took effect';
  return new SkeinError('unknown_outcome', message, { field: 'Idempotency-Key' });
}

export function undoneSince(): SkeinError {
  const message = 'The first request with this key took effect, and has been undone since';
  return new SkeinError('request_superseded', message, { field: 'Idempotency-Key' });
}
