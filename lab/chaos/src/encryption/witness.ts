// Calls the witness in the test cluster.

import type { ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import type { Count, Witness } from './witness-main';

/** The hidden command of the CLI that runs it. */
export const witnessCommand = 'chaos-witness';

export class WitnessClient {
  readonly #lines: AsyncIterator<string>;

  constructor(private readonly child: ChildProcess) {
    this.#lines = createInterface({ input: child.stdout as Readable })[Symbol.asyncIterator]();
    child.stdin?.on('error', () => undefined);
  }

  async call<M extends keyof Witness>(
    method: M,
    ...values: Parameters<Witness[M]>
  ): Promise<Awaited<ReturnType<Witness[M]>>> {
    this.child.stdin?.write(`${JSON.stringify([method, ...values])}\n`);
    const line = await this.#lines.next();
    if (line.done === true) throw new Error('the witness has ended');
    return JSON.parse(line.value) as Awaited<ReturnType<Witness[M]>>;
  }

  /** The datagrams during the work, by path. */
  async count(patienceMs: number, work?: () => Promise<unknown>): Promise<[string, Count][]> {
    await this.call('begin');
    await work?.();
    return Object.entries(await this.call('end', patienceMs));
  }
}

export function lossesIn(counts: readonly [string, Count][]): string[] {
  return counts.flatMap(([path, { sent, lost }]) =>
    lost > 0 ? `${path}: ${lost} of ${sent} lost` : [],
  );
}
