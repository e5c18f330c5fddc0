// Calls the methods of `HistoryStore` in a worker thread, which answers them in order (history-server.ts).
// An uncaught error of that thread ends the process.

import { Worker, type MessagePort } from 'node:worker_threads';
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

export function startHistoryThread(path: string): Worker {
  const resourceLimits = { maxYoungGenerationSizeMb: 4 };
  return new Worker(builtFile('history-worker.js'), { workerData: path, resourceLimits });
}

/** `onReplaced` is called when a damaged file has been replaced by an empty one. */
export function connectHistory(
  thread: Worker | MessagePort,
  onReplaced: (reason: string) => void,
): HistoryStore {
  const waiting: ((answer: Answer) => void)[] = [];
  thread.on('message', (answer: Answer) => waiting.shift()?.(answer));
  let generation = 0;

  async function send(call: Call): Promise<unknown> {
    thread.postMessage(call, []);
    const answer = await new Promise<Answer>((resolve) => waiting.push(resolve));
    if ('value' in answer) return answer.value;
    if ('error' in answer) throw new Error(answer.error);
    if (call.generation === generation) {
      generation += 1;
      onReplaced(answer.damage);
    }
    throw new SkeinError('unavailable', 'The history was damaged and is being rebuilt');
  }

  return new Proxy({} as HistoryStore, {
    // `await` looks for `then`, and Nest for hooks such as `onModuleInit`.
    get: (_, method: keyof HistoryStore) =>
      /^(then$|(on|before)[A-Z])/.test(String(method))
        ? undefined
        : (...args: unknown[]) => send({ method, args, generation }),
  });
}
