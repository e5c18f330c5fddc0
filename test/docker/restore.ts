// Backs up and restores the managers of a cluster whose hosts keep running.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from '@jest/globals';
import { keys } from '@skein/contracts';
import type { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { home, skein } from '../support/skein-command';
import { output } from './runtimes';

const managers = ['m1', 'm2', 'm3'];

export async function takeBackup({ cluster }: Stack, folder: string): Promise<string> {
  const file = join(folder, 'backup');
  const env = { ...process.env, SKEIN_URL: cluster.record.url, SKEIN_TOKEN: cluster.token };
  await promisify(execFile)(join(home, 'skein'), ['cluster', 'backup', file], { env });
  return file;
}

export async function restoreBackup({ cluster }: Stack, file: string): Promise<void> {
  const all = (work: (id: string) => Promise<unknown>): Promise<unknown> =>
    Promise.all(managers.map(work));
  await all((id) => cluster.control.call('kill', { process: `consensus-${id}` }));
  await all((id) => {
    const place = ['--data-dir', join(cluster.record.dataDir, id), '--replica-id', id];
    const members = ['--members', managers.join(), '--epoch', '9'];
    return output(skein('cluster', 'restore', file, ...place, ...members, '--yes'));
  });
  await all((id) => cluster.control.call('start', { process: `consensus-${id}` }));
}

/** Waits until the registry has deleted the mark of the restore. Before that, it may still answer from the later state. */
export function untilMerged(stack: Stack): Promise<void> {
  return eventually(async () => {
    const { body } = await stack.call('GET', `/v1/kv?prefix=${keys.restored}`);
    expect(body.kvs).toEqual([]);
  });
}
