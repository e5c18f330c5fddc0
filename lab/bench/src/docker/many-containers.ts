// Starts many containers on three hosts at the same time, like a stack of services. Measures the time until all run, the time of each
// `docker run`, and how many containers don't answer one that was there before.

import { type DockerStack, type HostId, hostIds } from '@skein/harness';
import type { Measure, Sample } from '../figure';
import type { Overlay } from './overlay';

export const manyMeasures: readonly Measure[] = [
  { name: 'until all run', unit: 's' },
  { name: 'docker run, p50', unit: 'ms' },
  { name: 'docker run, worst', unit: 'ms' },
  { name: 'not reached', unit: 'count', goal: { of: 'value', atMost: 0 } },
];

/** For each engine. */
const atOnce = 2;

export async function runMany(
  docker: DockerStack,
  overlay: Overlay,
  count: number,
): Promise<Sample> {
  const observer = overlay.crossesHosts
    ? await docker.container('h1', 'many-observer', '--network', overlay.network)
    : null;
  const names = Array.from({ length: count }, (_, at) => `many-${at + 1}`);
  const hostOf = (at: number): HostId => hostIds[at % hostIds.length] ?? 'h1';
  const startedAt = performance.now();
  const times: number[] = [];
  const starts = hostIds.flatMap((host) => {
    const mine = names.filter((_, at) => hostOf(at) === host);
    return Array.from({ length: atOnce }, async () => {
      for (let name = mine.shift(); name !== undefined; name = mine.shift()) {
        const before = performance.now();
        await docker.container(host, name, '--network', overlay.network);
        times.push(performance.now() - before);
      }
    });
  });
  await Promise.all(starts);
  const untilAllRun = (performance.now() - startedAt) / 1_000;
  const missing: Sample = observer === null ? {} : { 'not reached': await notReached() };
  for (const host of hostIds) {
    const mine = names.filter((_, at) => hostOf(at) === host);
    await docker.engines[host].run('rm', '-f', ...mine);
  }
  if (observer !== null) await docker.engines.h1.run('rm', '-f', 'many-observer');
  const sorted = times.toSorted((one, other) => one - other);
  return {
    'until all run': untilAllRun,
    'docker run, p50': sorted[sorted.length >> 1] ?? 0,
    'docker run, worst': sorted.at(-1) ?? 0,
    ...missing,
  };

  async function notReached(): Promise<number> {
    const format = `{{(index .NetworkSettings.Networks "${overlay.network}").IPAddress}}`;
    const addresses: string[] = [];
    for (const host of hostIds) {
      const mine = names.filter((_, at) => hostOf(at) === host);
      const text = await docker.engines[host].run('inspect', '-f', format, ...mine);
      addresses.push(...text.split('\n'));
    }
    const each = 'for a in "$@"; do ping -n -c 1 -W 1 "$a" >/dev/null || echo "$a"; done';
    const argv = ['sh', '-c', each, 'sh', ...addresses];
    const place = { at: 'process', pid: observer ?? 0 } as const;
    const text = await docker.stack.places.run(place, argv, 240_000);
    return text.split('\n').filter((line) => line !== '').length;
  }
}
