// Runs every scenario file and compares the output of its commands with the expected one. SKEIN_REWRITE=1 rewrites
// the files; check the difference before committing it.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from '@jest/globals';
import { runScenario } from './commands';

const folder = new URL('scenarios/', import.meta.url).pathname;

describe('scenario', () => {
  it.each(readdirSync(folder).filter((name) => name.endsWith('.scenario')))('%s', (name) => {
    const path = `${folder}${name}`;
    const text = readFileSync(path, 'utf8');
    const given = runScenario(text);
    if (process.env['SKEIN_REWRITE'] === '1') writeFileSync(path, given);
    else expect(given).toBe(text);
  });
});
