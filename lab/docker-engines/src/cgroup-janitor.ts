// Removes the control groups of an engine's containers, which the kernel keeps when their processes
// end. A helper process outside of the private namespaces waits for the end of the cluster and then
// removes them, however the cluster ended.

import { join } from 'node:path';
import { hierarchies } from '@skein/local-cluster';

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
 * Command that waits for the end of its standard input, then removes the groups. `parent`: their
 * name at the root of each hierarchy, such as `/skein-demo-1`.
 */
export function cgroupJanitor(parent: string): [string, ...string[]] {
  return ['sh', '-c', script, 'sh', ...hierarchies().map((folder) => join(folder, parent))];
}
