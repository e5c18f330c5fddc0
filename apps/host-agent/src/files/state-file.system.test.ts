// The file with the saved state, on a real disk.

import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { systemTime } from '@skein/machine';
import { DiskStateFile, stateFileName } from './state-file';

let folder: string;
let file: DiskStateFile;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skein-state-'));
  file = new DiskStateFile(
    { folder, inMemory: join(folder, 'run') },
    { save: (_, write) => write() },
    systemTime,
  );
});
afterEach(async () => {
  await file.close();
  rmSync(folder, { recursive: true });
});

it('appends changes, and replaces them with the whole state when they have grown', async () => {
  expect(file.read()).toBeUndefined();
  file.write(() => 'first\n');
  file.write(() => 'second\n', 'change\n');
  await file.sync();
  expect(file.read()).toBe('first\nchange\n');
  file.write(() => 'third\n', `${'x'.repeat(2 ** 20)}\n`);
  file.write(() => 'fourth\n', 'change\n');
  expect(file.read()).toBe('fourth\n');
  expect(readdirSync(folder)).toEqual([stateFileName]);
});

it('can be read only by its owner', () => {
  file.write(() => 'state\n');
  expect(statSync(join(folder, stateFileName)).mode & 0o777).toBe(0o600);
});
