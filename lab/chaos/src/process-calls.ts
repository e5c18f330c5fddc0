// Calls the methods of an object in another process, which runs in the test cluster's namespaces. One call at a time, as lines of JSON.

import type { ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';

type Method = (...values: never[]) => unknown;

export class ProcessCalls<Served extends Record<keyof Served, Method>> {
  readonly #lines: AsyncIterator<string>;

  constructor(private readonly child: ChildProcess) {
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
    return JSON.parse(line.value) as Awaited<ReturnType<Served[M]>>;
  }
}

/** The other side. It ends the process with its input. */
export async function answerCalls<Served extends Record<keyof Served, Method>>(served: Served) {
  for await (const line of createInterface({ input: process.stdin })) {
    const [method, ...values] = JSON.parse(line) as [keyof Served, ...never[]];
    process.stdout.write(`${JSON.stringify((await served[method](...values)) ?? null)}\n`);
  }
  process.exit();
}
