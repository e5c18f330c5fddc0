// Calls the methods of `HistoryStore` in a worker thread, which answers them in order
// (history-server.ts). The thread takes a third of the process' memory, so it ends when it is idle,
// and the next call starts another. An uncaught error of the thread ends the process.

import { existsSync } from 'node:fs';
import { Worker, type MessagePort } from 'node:worker_threads';
import type { Time } from '@skein/basics';
import { SkeinError } from '@skein/contracts';
import { builtFile } from '@skein/machine';
import type { HistoryStore } from './history-store';

export interface Call {
  readonly method: keyof HistoryStore;
  readonly args: unknown[];
  /** How many damaged files the caller knows of. A call that was meant for a replaced file is not run. */
  readonly generation: number;
}

export type Answer = { value: unknown } | { error: string } | { damage: string };

/** Not shorter, since each start of the thread compiles Prisma again. */
export const idleMs = 60_000;
/** The trimmer and the metrics ask these regularly, which must not keep the thread running. */
const rememberedMethods: ReadonlySet<Call['method']> = new Set(['bytes', 'oldestAt']);
const changingMethods: ReadonlySet<Call['method']> = new Set(['write', 'removeOldest']);

export function startHistoryThread(path: string): Worker {
  const resourceLimits = { maxYoungGenerationSizeMb: 4 };
  return new Worker(builtFile('history-worker.js'), { workerData: path, resourceLimits });
}

export interface HistoryConnectionOptions {
  readonly path: string;
  readonly start: (path: string) => Worker | MessagePort;
  readonly time: Pick<Time, 'after'>;
  /** Called when a damaged or deleted file has been replaced by an empty one. */
  readonly onReplaced: (reason: string) => void;
}

export function connectHistory(options: HistoryConnectionOptions): HistoryStore {
  const connection = new HistoryConnection(options);
  return new Proxy({} as HistoryStore, {
    // `await` looks for `then`, and Nest for hooks such as `onModuleInit`.
    get: (_, method: Call['method']) =>
      /^(then$|(on|before)[A-Z])/.test(String(method))
        ? undefined
        : (...args: unknown[]) => connection.call(method, args),
  });
}

class HistoryConnection {
  #thread: Worker | MessagePort | undefined;
  readonly #waiting: ((answer: Answer) => void)[] = [];
  /** The answers to `rememberedMethods` since the last change. */
  #remembered = new Map<Call['method'], unknown>();
  #generation = 0;
  #hasFile = false;
  /** Resolves when the last thread has closed the file. */
  #ended: Promise<unknown> = Promise.resolve();
  #cancelEnd: (() => void) | undefined;

  constructor(private readonly options: HistoryConnectionOptions) {}

  async call(method: Call['method'], args: unknown[]): Promise<unknown> {
    if (this.#remembered.has(method)) return this.#remembered.get(method);
    if (changingMethods.has(method)) this.#remembered = new Map();
    const remembered = this.#remembered;
    const generation = this.#generation;
    await this.#ended;
    if (method === 'close') return this.#end();
    const answer = await this.#send({ method, args, generation });
    if ('error' in answer) throw new Error(answer.error);
    if ('value' in answer) {
      this.#hasFile = true;
      if (rememberedMethods.has(method)) remembered.set(method, answer.value);
      return answer.value;
    }
    if (generation === this.#generation) {
      this.#generation += 1;
      this.#hasFile = false;
      this.#remembered = new Map();
      this.options.onReplaced(answer.damage);
    }
    throw new SkeinError('unavailable', 'The history was damaged and is being rebuilt');
  }

  async #send(call: Call): Promise<Answer> {
    const { path, start, time } = this.options;
    if (call.generation < this.#generation) return { damage: 'the file was replaced' };
    if (this.#thread === undefined) {
      if (this.#hasFile && !existsSync(path)) return { damage: 'the file was deleted' };
      this.#thread = start(path);
      this.#thread.on('message', (answer: Answer) => this.#waiting.shift()?.(answer));
    }
    this.#cancelEnd?.();
    this.#thread.postMessage(call, []);
    const answer = await new Promise<Answer>((resolve) => this.#waiting.push(resolve));
    if (this.#waiting.length === 0 && call.method !== 'close')
      this.#cancelEnd = time.after(idleMs, () => void this.#end());
    return answer;
  }

  #end(): Promise<unknown> {
    if (this.#thread === undefined) return this.#ended;
    // No file is of a later generation, so the thread does not refuse this call.
    this.#ended = this.#send({ method: 'close', args: [], generation: Infinity });
    this.#thread = undefined;
    return this.#ended;
  }
}
