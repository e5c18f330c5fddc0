import { expect, it } from '@jest/globals';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { obstacleTo } from './manager-programs';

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
