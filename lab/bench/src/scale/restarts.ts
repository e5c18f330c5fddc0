// Measures how long each process of a cluster needs from its start until it works again.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Stack } from '@skein/harness';
import { programmedAgain } from '../resync/bench-resync';
import { ProcessClock } from '../stack/process-times';

export interface Restart {
  /** Time until it worked again. */
  readonly seconds: number;
  /** Processor time of the new process until then. */
  readonly cpuSeconds: number;
}
/** By the name of the process. */
export type RestartTimes = Readonly<Record<string, Restart>>;

const manager = 'm1';
const agent = 'agent-h1';

export async function restartTimes(
  stack: Stack,
  attachOnce: () => Promise<void>,
  progress: (text: string) => void,
): Promise<RestartTimes> {
  const { control, record } = stack.cluster;
  const log = join(record.dataDir, 'logs', `${agent}.log`);
  const works: Readonly<Record<string, () => Promise<unknown>>> = {
    gateway: attachOnce,
    registry: attachOnce,
    ipam: attachOnce,
    [`consensus-${manager}`]: () => caughtUp(stack),
    [agent]: () => programmedAgain(log, from),
  };
  let from = 0;
  const times: Record<string, Restart> = {};
  for (const [process, work] of Object.entries(works)) {
    await control.call('stop', { process });
    from = readFileSync(log, 'utf8').length;
    const startedAt = performance.now();
    await control.call('start', { process });
    await work();
    const seconds = (performance.now() - startedAt) / 1_000;
    const cpuSeconds = ((await ProcessClock.of(stack.cluster)).read()[process] ?? 0) / 1_000;
    times[process] = { seconds, cpuSeconds };
    const spent = `${seconds.toFixed(1)} s, ${cpuSeconds.toFixed(1)} s of a processor`;
    progress(`${process} works again after ${spent}`);
  }
  return times;
}

/** Waits until the manager has everything that the leader has committed. */
async function caughtUp(stack: Stack): Promise<void> {
  for (;;) {
    const cluster = (await stack.ask('GET', '/v1/cluster').catch(() => ({ members: [] }))) as {
      members: { id: string; lag: number; healthy: boolean }[];
    };
    const found = cluster.members.find(({ id }) => id === manager);
    if (found?.healthy === true && found.lag === 0) return;
    await delay(20);
  }
}
