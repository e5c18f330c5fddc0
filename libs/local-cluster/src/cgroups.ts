// Removes the control groups of an engine's containers, which the kernel keeps when their processes end. A helper process outside of the
// private namespaces waits for the end of the cluster and then removes them, however the cluster ended.

import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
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
      try {
        // eslint-disable-next-line skein/one-file-writer -- a setting of the kernel
        writeFileSync(join(group, container, 'freezer.state'), 'THAWED');
      } catch {
        // A file of the group itself, or a container that has just been removed.
      }
    }
  }
}

/** Removes inner groups first. A group with a process can't be removed, so it tries again. */
const script = [
  'read -r _',
  'for attempt in 1 2 3 4 5 6 7 8 9 10; do',
  '  left=',
  '  for group in "$@"; do',
  '    [ -d "$group" ] || continue',
  '    find "$group" -depth -type d -exec rmdir {} + 2>/dev/null',
  '    [ ! -d "$group" ] || left=yes',
  '  done',
  '  [ -n "$left" ] || exit 0',
  '  sleep 0.3',
  'done',
].join('\n');

/**
 * Command that waits for the end of its standard input, then removes the groups. `parent`: their name at the root of each hierarchy, such
 * as `/skein-demo-1`.
 */
export function cgroupJanitor(parent: string): [string, ...string[]] {
  return ['sh', '-c', script, 'sh', ...hierarchies().map((folder) => join(folder, parent))];
}
