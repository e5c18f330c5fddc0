import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from '@jest/globals';
import { KeyFile, keyFileName } from './keys';

const folder = mkdtempSync(join(tmpdir(), 'skein-keys-'));
afterAll(() => rmSync(folder, { recursive: true }));

it('keeps the first key if a crash has interrupted its creation', () => {
  const file = new KeyFile(join(folder, keyFileName));
  file.prepare(new Uint8Array(32).fill(7));
  const candidates = file.candidates();
  file.settle(0);
  expect(file.candidates()).toEqual(candidates);
});
