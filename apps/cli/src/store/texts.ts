// What `skein store copy` prints.

import { counted, fields } from '@skein/cli-output';

export interface CopyOptions {
  readonly from: string;
  readonly to: string;
  readonly preview?: boolean;
  readonly yes?: boolean;
}

interface Plan {
  readonly from: string;
  readonly to: string;
  readonly clusterId: string;
  readonly revision: number;
  readonly keys: number;
  readonly leases: number;
}

export function planText({ from, to, clusterId, revision, keys, leases }: Plan): string {
  return fields([
    ['store id', clusterId],
    ['revision', revision],
    ['from', from],
    ['to', to],
    ['content', `${counted(keys, 'key')}, ${counted(leases, 'lease')}`],
    ['meanwhile', 'containers keep their connections; changes are refused for a moment'],
  ]);
}

export function copiedText(
  { from, to, keys, leases, pausedMs }: Plan & { readonly pausedMs?: number },
  next: string | undefined,
): string {
  const equal = `${counted(keys, 'key')} and ${counted(leases, 'lease')} are equal in both stores`;
  if (next !== undefined) return `copied from ${from} to ${to}: ${equal}\n${next}`;
  const paused = ((pausedMs ?? 0) / 1_000).toFixed(1);
  return `moved from ${from} to ${to}: ${equal}; changes were refused for ${paused} s`;
}
