import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from '@jest/globals';
import { nowMs } from './clock';
import { loggedAround } from './logs';

const dataDir = mkdtempSync(join(tmpdir(), 'skein-chaos-logs-'));
afterAll(() => rmSync(dataDir, { recursive: true }));

it('finds what agents and registries logged around a loss, in order of time', () => {
  const lossAgoMs = 60_000;
  const line = (afterLossMs: number, msg: string): string =>
    JSON.stringify({ time: new Date(Date.now() - lossAgoMs + afterLossMs).toISOString(), msg });
  const logs = {
    'agent-h1': [
      line(-20_000, 'earlier'),
      'not JSON',
      line(900, 'repaired'),
      line(20_000, 'later'),
    ],
    'registry-2': [line(-900, 'down')],
    gateway: [line(0, 'answered')],
  };
  mkdirSync(join(dataDir, 'logs'));
  for (const [name, lines] of Object.entries(logs)) {
    writeFileSync(join(dataDir, 'logs', `${name}.log`), lines.join('\n'));
  }
  expect(loggedAround(dataDir, nowMs() - lossAgoMs)).toEqual([
    expect.stringMatching(/^-\d+ ms registry-2 .*"down"/),
    expect.stringMatching(/^\d+ ms agent-h1 .*"repaired"/),
  ]);
});
