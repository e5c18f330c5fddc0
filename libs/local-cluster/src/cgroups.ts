// The control groups of the containers that tests run on the hosts of a local cluster.

import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { succeeds } from '@skein/basics';
import { readOwnFile } from '@skein/machine';

/** All mounted cgroup hierarchies, version 1 and 2. */
export function hierarchies(): string[] {
  return readOwnFile('/proc/self/mounts')
    .split('\n')
    .map((line) => line.split(' '))
    .filter(([, , type]) => type === 'cgroup' || type === 'cgroup2')
    .map(([, folder]) => folder ?? '');
}

/** Resumes the paused containers below `parent`. With cgroup v1, not even SIGKILL ends a frozen process, and its namespaces stay. */
export function thawContainers(parent: string): void {
  for (const group of hierarchies().map((folder) => join(folder, parent))) {
    if (!existsSync(join(group, 'freezer.state'))) continue;
    for (const container of readdirSync(group)) {
      // It fails for a file of the group itself, or a container that has just been removed.
      // eslint-disable-next-line skein/one-file-writer -- a setting of the kernel
      succeeds(() => writeFileSync(join(group, container, 'freezer.state'), 'THAWED'));
    }
  }
}
