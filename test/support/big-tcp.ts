// Whether tests of BIG TCP can run here. Asked with iproute2, so that a fault in the agent's own trial does not skip them.

import { spawnSync } from 'node:child_process';

/** Null if they can. */
export function lackingBigTcp(): string | null {
  if (process.getuid?.() !== 0) return 'needs root';
  const trial = [
    'ip link add trial type vxlan id 1 dstport 4789',
    'ip link set trial gso_max_size 196608',
  ].join(' && ');
  const { status } = spawnSync('unshare', ['--net', 'sh', '-c', trial]);
  return status === 0 ? null : 'needs a kernel and an iproute2 with BIG TCP for VXLAN';
}
