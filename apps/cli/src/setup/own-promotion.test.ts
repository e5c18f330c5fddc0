import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { upkeepFiles } from '@skein/contracts';
import { promoteOwnHost } from './own-promotion';

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skein-promotion-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

const write = (name: string, text: string): void => writeFileSync(join(folder, name), text);

it('ends with the reason when the agent reports a refusal', async () => {
  const promotion = promoteOwnHost('h2', folder);
  write(upkeepFiles.refusal, 'Too many managers\n');
  await expect(promotion).rejects.toThrow(
    'Host h2 has joined, but is not a manager: Too many managers',
  );
});

it('ignores the refusal of an earlier join', async () => {
  write(upkeepFiles.refusal, 'Too many managers\n');
  const promotion = promoteOwnHost('h2', folder);
  const managers = [{ id: 'h2', address: '192.0.2.2', state: 'active' }];
  write(upkeepFiles.list, JSON.stringify({ revision: 5, managers }));
  await expect(promotion).resolves.toBeUndefined();
});
