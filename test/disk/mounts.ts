// Tells whether tests can mount small disks of their own.

import { spawnSync } from 'node:child_process';

export function whyNoMounts(): string | null {
  const tried = spawnSync('unshare', ['-m', 'mount', '-t', 'tmpfs', 'tmpfs', '/mnt']);
  return tried.status === 0 ? null : 'mounting in a separate namespace requires root';
}
