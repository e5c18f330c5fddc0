// Runs the log's database in a worker thread, so that an fsync never delays heartbeats, or in the caller's thread if no worker is
// given. Both do one operation at a time, in order.

import { Worker } from 'node:worker_threads';
import type { LogDatabase } from './log-database';
import { openLogDatabase, type OpenLocation, type RestoredLog } from './open-database';
import { RaftLogError, type RaftLogFault } from './raft-log-error';

/** The methods of the database that the thread can call. */
export type LogVerb = Exclude<
  {
    [V in keyof LogDatabase]: LogDatabase[V] extends (...args: never[]) => unknown ? V : never;
  }[keyof LogDatabase],
  'close' | 'checkpointIfDue'
>;
export type LogArguments<V extends LogVerb> = Parameters<LogDatabase[V]>;
export type LogAnswer<V extends LogVerb> = ReturnType<LogDatabase[V]>;

export interface LogThread {
  readonly restored: RestoredLog;
  /**
   * Rejects with a RaftLogError. Unless that is a refusal, the thread can't be used any more. Ownership of the
   * buffers in `moved` is transferred.
   */
  ask<V extends LogVerb>(
    verb: V,
    args: LogArguments<V>,
    moved?: ArrayBuffer[],
  ): Promise<LogAnswer<V>>;
  close(): Promise<void>;
}

export type ToLogThread =
  | { readonly verb: LogVerb; readonly args: readonly unknown[] }
  | { readonly verb: 'close' };
export type FromLogThread =
  | { readonly type: 'restored'; readonly log: RestoredLog }
  | { readonly type: 'done'; readonly answer: unknown }
  | { readonly type: 'refused'; readonly fault: RaftLogFault }
  | { readonly type: 'failed'; readonly fault: RaftLogFault };

/** Calls the requested method and throws its errors. */
export function obey(database: LogDatabase, verb: LogVerb, args: readonly unknown[]): unknown {
  const method = database[verb] as (...args: unknown[]) => unknown;
  return method.apply(database, [...args]);
}

export async function openInThread(location: OpenLocation): Promise<LogThread> {
  const { database, restored } = openLogDatabase(location);
  let failure: RaftLogError | null = null;
  let isClosed = false;
  return {
    restored,
    ask: async <V extends LogVerb>(verb: V, args: LogArguments<V>) => {
      // The result never arrives before the call has returned.
      await Promise.resolve();
      if (isClosed) throw new RaftLogError('closed', 'The log is closed');
      if (failure !== null) throw failure;
      try {
        const answer = obey(database, verb, args) as LogAnswer<V>;
        database.checkpointIfDue();
        return answer;
      } catch (thrown) {
        const error = RaftLogError.from(thrown);
        if (!error.isRefusal) failure = error;
        throw error;
      }
    },
    close: async () => {
      isClosed = true;
      database.close();
    },
  };
}

export async function openInWorker(location: OpenLocation, url: URL): Promise<LogThread> {
  const worker = new Worker(url, {
    workerData: location,
    // The thread holds one group at a time, so a small heap is enough.
    resourceLimits: { maxYoungGenerationSizeMb: 4 },
  });
  const answers = new AnswerQueue(worker);
  const first = await answers.next().catch(async (thrown: unknown) => {
    await worker.terminate();
    throw thrown;
  });
  if (first.type !== 'restored') throw new Error(`raft log: worker answered ${first.type}`);
  return {
    restored: first.log,
    ask: async <V extends LogVerb>(verb: V, args: LogArguments<V>, moved: ArrayBuffer[] = []) => {
      const answered = answers.next();
      worker.postMessage({ verb, args } satisfies ToLogThread, moved);
      const answer = await answered;
      if (answer.type === 'done') return answer.answer as LogAnswer<V>;
      throw new Error(`raft log: worker answered ${answer.type}`);
    },
    close: async () => {
      const answered = answers.next();
      worker.postMessage({ verb: 'close' } satisfies ToLogThread);
      // After a failure there are no responses, and nothing more may be written.
      await answered.catch(() => undefined);
      await worker.terminate();
    },
  };
}

/** The worker responds to each message once, in order, until it fails. */
class AnswerQueue {
  private readonly waiting: PromiseWithResolvers<FromLogThread>[] = [];
  private failure: RaftLogError | undefined;

  constructor(worker: Worker) {
    worker.on('message', (answer: FromLogThread) => {
      if (answer.type === 'failed') this.fail(RaftLogError.of(answer.fault));
      else if (answer.type === 'refused') {
        this.waiting.shift()?.reject(RaftLogError.of(answer.fault));
      } else this.waiting.shift()?.resolve(answer);
    });
    worker.on('error', (error) => this.fail(RaftLogError.from(error)));
    worker.on('exit', (code) =>
      this.fail(new RaftLogError('disk_failed', 'The log thread ended', { code })),
    );
  }

  next(): Promise<FromLogThread> {
    if (this.failure !== undefined) return Promise.reject(this.failure);
    const answer = Promise.withResolvers<FromLogThread>();
    this.waiting.push(answer);
    return answer.promise;
  }

  private fail(error: RaftLogError): void {
    this.failure ??= error;
    for (const { reject } of this.waiting.splice(0)) reject(this.failure);
  }
}
