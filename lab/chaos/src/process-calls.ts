// Calls the methods of an object in another process, which runs in the test cluster's namespaces. One call at a time, as lines of JSON.

import type { ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';

type Method = (...values: never[]) => unknown;

interface Answer {
  readonly result?: unknown;
  /** What the method has thrown. */
  readonly failure?: string;
}

export class ProcessCalls<Served extends Record<keyof Served, Method>> {
  readonly #lines: AsyncIterator<string>;

  constructor(private readonly child: Pick<ChildProcess, 'stdin' | 'stdout'>) {
    this.#lines = createInterface({ input: child.stdout as Readable })[Symbol.asyncIterator]();
    child.stdin?.on('error', () => undefined);
  }

  async call<M extends keyof Served>(
    method: M,
    ...values: Parameters<Served[M]>
  ): Promise<Awaited<ReturnType<Served[M]>>> {
    this.child.stdin?.write(`${JSON.stringify([method, ...values])}\n`);
    const line = await this.#lines.next();
    if (line.done === true) throw new Error('a process of the run has ended');
    const { result, failure } = JSON.parse(line.value) as Answer;
    if (failure !== undefined) throw new Error(`${String(method)} has failed: ${failure}`);
    return result as Awaited<ReturnType<Served[M]>>;
  }
}

/** The other side. It ends the process with its input. */
export async function answerCalls<Served extends Record<keyof Served, Method>>(
  served: Served,
  own: { stdin: Readable; stdout: Writable; exit(): void } = process,
): Promise<void> {
  for await (const line of createInterface({ input: own.stdin })) {
    const [method, ...values] = JSON.parse(line) as [keyof Served, ...never[]];
    let answer: Answer;
    try {
      answer = { result: await served[method](...values) };
    } catch (thrown) {
      answer = { failure: String(thrown) };
    }
    own.stdout.write(`${JSON.stringify(answer)}\n`);
  }
  own.exit();
}
