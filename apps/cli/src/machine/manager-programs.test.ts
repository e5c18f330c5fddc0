import { expect, it } from '@jest/globals';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { knowsRoutePings, obstacleTo } from './manager-programs';

const program = '/usr/bin/env';

it.each([
  [{}, undefined],
  [{ [program]: 0o750 }, 'other users may not read it'],
  [{ '/usr': 0o700 }, 'other users may not enter /usr'],
])('tells what keeps a service from a program with the modes %j', (modes, obstacle) => {
  const modeOf = (path: string): number => (modes as Record<string, number>)[path] ?? 0o755;
  expect(obstacleTo(program, modeOf)).toBe(obstacle);
});

it('refuses a link in a folder that systemd hides', () => {
  const folder = mkdtempSync('/tmp/skein-programs-');
  try {
    symlinkSync(program, `${folder}/node`);
    expect(obstacleTo(`${folder}/node`)).toBe('they cannot see /tmp');
  } finally {
    rmSync(folder, { recursive: true });
  }
});

it.each([
  ['nats-server: v2.9.10', false],
  ['nats-server: v2.10.7', false],
  ['nats-server: v2.10.10', true],
  ['nats-server: v2.15.0-RC.1', true],
  ['', undefined],
])('knows whether %j has a limit of its own for routes: %s', (text, knows) => {
  expect(knowsRoutePings(text)).toBe(knows);
});
