// Measures `docker run` on an outbound network, which needs no `docker_gwbridge`, and on a user-defined bridge in the same round.

import { imageName } from '@skein/docker-engines';
import type { Measure, Sample } from '../figure';
import type { EngineStack } from './engine-stack';

export const startMeasure: Measure = { name: 'start', unit: 'ms' };
/** Of the two starts in one round. */
export const relativeStartMeasure: Measure = {
  name: "start, relative to Docker's bridge",
  unit: '%',
  goal: { of: 'value', atMost: 100 },
};

/** Starts and removes one container. */
export async function timeStart(
  { engines: { h1 } }: EngineStack,
  network: string,
): Promise<Sample> {
  const run = ['run', '-d', '--init', '--name', 'timed', '--network', network];
  const startMs = performance.now();
  await h1.run(...run, imageName, 'sleep', '86400');
  const start = performance.now() - startMs;
  await h1.run('rm', '-f', 'timed');
  return { start };
}
