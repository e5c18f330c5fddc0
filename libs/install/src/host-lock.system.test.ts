import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from '@jest/globals';
import { whileLocked } from './host-lock';

const folder = mkdtempSync(join(tmpdir(), 'skein-lock-'));
const path = join(folder, 'lock');
afterAll(() => rmSync(folder, { recursive: true }));

it('lets one of many holders work at a time, also after one has failed, and leaves no file', async () => {
  const seen: number[] = [];
  let holders = 0;
  const work = async (): Promise<void> => {
    seen.push((holders += 1));
    // Long enough for the others to try.
    await once(spawn('true'), 'exit');
    holders -= 1;
    if (seen.length === 3) throw new Error('failed');
  };
  const tries = Array.from({ length: 10 }, () => whileLocked(path, work, () => undefined));
  const ends = await Promise.allSettled(tries);
  expect(seen).toEqual(Array(10).fill(1));
  expect(ends.filter(({ status }) => status === 'rejected')).toHaveLength(1);
  expect(existsSync(path)).toBe(false);
});

it('waits for another process, and gets the lock when that one is killed', async () => {
  const holder = spawn('flock', ['--no-fork', path, 'sh', '-c', 'echo; exec cat']);
  const ended = once(holder, 'exit');
  await once(holder.stdout, 'data');
  const isLockedForOthers = async (): Promise<boolean> => {
    await ended;
    return spawnSync('flock', ['--nonblock', path, 'true']).status === 1;
  };
  expect(await whileLocked(path, isLockedForOthers, () => holder.kill('SIGKILL'))).toBe(true);
});
