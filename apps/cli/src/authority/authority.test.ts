import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from '@jest/globals';
import { Output } from '@skein/cli-output';
import { create } from './authority';

const folder = mkdtempSync(join(tmpdir(), 'skein-authority-'));
afterAll(() => rmSync(folder, { recursive: true }));

it.each(['', '{}', '[]', 'null', '{"url":"http://gateway"}', '{"operator":"SOAAAA"}'])(
  'authority create replaces no keys if keys.json contains %j',
  async (content) => {
    const path = join(folder, 'keys.json');
    writeFileSync(path, content);
    const options = { server: [], manager: [], joinToken: false, renew: [] };
    await expect(create(new Output(true), folder, options)).rejects.toThrow(`File '${path}'`);
    expect([readdirSync(folder), readFileSync(path, 'utf8')]).toEqual([['keys.json'], content]);
  },
);
