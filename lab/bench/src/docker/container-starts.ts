// Measures `docker run` and `docker restart` on an outbound network, which needs no `docker_gwbridge`, and on a user-defined bridge in the same round.

import { setTimeout as delay } from 'node:timers/promises';
import { imageName } from '@skein/docker-engines';
import type { DockerStack } from '@skein/harness';
import type { Measure, Sample } from '../figure';

export type StartKind = 'start' | 'restart';

/** Until the work that follows a container's start is done. */
const settleMs = 300;

/** The time, and the ratio of the two times in one round. */
export function startMeasures(kind: StartKind): [Measure, Measure] {
  return [
    { name: kind, unit: 'ms' },
    { name: `${kind}, relative to Docker's bridge`, unit: '%', goal: { of: 'value', atMost: 100 } },
  ];
}

/** Starts one container, restarts it if that is measured, and removes it. */
export async function timeStart(
  { engines: { h1 } }: DockerStack,
  network: string,
  kind: StartKind,
): Promise<Sample> {
  const run = [
    'run',
    '-d',
    '--init',
    '--name',
    'timed',
    '--network',
    network,
    imageName,
    'sleep',
    '86400',
  ];
  if (kind === 'restart') {
    await h1.run(...run);
    await delay(settleMs);
  }
  const startMs = performance.now();
  await h1.run(...(kind === 'start' ? run : ['restart', '-t', '0', 'timed']));
  const tookMs = performance.now() - startMs;
  await h1.run('rm', '-f', 'timed');
  return { [kind]: tookMs };
}
