import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from '@jest/globals';
import { statusSocketName } from '@skein/machine';
import { checkAgent, statusAfterStart } from './agent-checks';

it.each([
  [['firewall_opened'], ['ok', 'warning']],
  [
    ['firewall_may_block', 'firewall_blocks'],
    ['broken', 'warning'],
  ],
])('shows the faults %j as %j', async (codes, states) => {
  const stateDir = mkdtempSync(join(tmpdir(), 'skein-'));
  const faults = codes.map((code) => ({ code, message: 'run ufw' }));
  const status = JSON.stringify({ host: 'h1', faults, paths: [] });
  const server = createServer((socket) => socket.end(status));
  try {
    await once(server.listen(join(stateDir, statusSocketName)), 'listening');
    const findings = await checkAgent({ settings: stateDir, gateway: '', stateDir });
    expect(findings.map(({ state }) => state)).toEqual(states);
    expect(findings.at(-1)?.detail).toContain('run ufw');
  } finally {
    server.close();
    rmSync(stateDir, { recursive: true });
  }
});

it.each([
  ['waits for an agent that has just been started', 0, { host: 'h1' }],
  ['asks an older agent only once', 60_000, null],
])('%s', async (_, ageMs, expected) => {
  const stateDir = mkdtempSync(join(tmpdir(), 'skein-'));
  const answers = ['', '{"host":"h1","trouble":"no manager answers"}', '{"host":"h1"}'];
  const server = createServer((socket) => socket.end(answers.shift() ?? ''));
  try {
    await once(server.listen(join(stateDir, statusSocketName)), 'listening');
    expect(await statusAfterStart(stateDir, async () => ageMs)).toEqual(expected);
  } finally {
    server.close();
    rmSync(stateDir, { recursive: true });
  }
});
