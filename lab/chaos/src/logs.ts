// What agents and registries logged around a moment of the run. A loss rarely repeats, and the logs are removed with the cluster.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { nowMs } from './clock';

const beforeMs = 3_000;
const afterMs = 3_000;
const maxLines = 60;

/** `at` is of the run's clock. The lines are in order of time, each with its distance from `at` and its process. */
export function loggedAround(dataDir: string, at: number, earliestMs = beforeMs): string[] {
  const folder = join(dataDir, 'logs');
  const wallMs = Date.now() - (nowMs() - at);
  return readdirSync(folder)
    .filter((file) => /^(agent|registry).*\.log$/.test(file))
    .flatMap((file) =>
      readFileSync(join(folder, file), 'utf8')
        .split('\n')
        .map((line) => {
          const time = /"time":"([^"]+)"/.exec(line)?.[1] ?? '';
          return { process: file.replace(/\.log$/, ''), ms: Date.parse(time) - wallMs, line };
        }),
    )
    .filter(({ ms }) => ms >= -earliestMs && ms <= afterMs)
    .sort((a, b) => a.ms - b.ms)
    .slice(-maxLines)
    .map(({ process, ms, line }) => `${ms} ms ${process} ${line}`);
}

export const lastLogged = (dataDir: string): string[] => loggedAround(dataDir, nowMs(), Infinity);
