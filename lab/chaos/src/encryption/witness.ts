// Calls the witness in the test cluster.

import { ProcessCalls } from '../process-calls';
import type { Count, Witness } from './witness-main';

/** The hidden command of the CLI that runs it. */
export const witnessCommand = 'chaos-witness';

export class WitnessClient extends ProcessCalls<Witness> {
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
