import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { keepLogs } from './local-cluster';
import { makePrivate } from './private-files';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skein-private-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const modeOf = (...path: string[]): number => statSync(join(folder, ...path)).mode & 0o777;

/** A file as written by an earlier release: readable by everybody. */
function leave(...path: string[]): void {
  const file = join(folder, ...path);
  mkdirSync(join(file, '..'), { recursive: true });
  writeFileSync(file, 'state');
  chmodSync(file, 0o644);
  chmodSync(join(file, '..'), 0o755);
}

it('removes access for all other users, except to files of containers', () => {
  leave('run', 'm1', 'raft-log.sqlite');
  leave('run', 'engines', 'h1', 'passwd');
  leave('elsewhere');
  symlinkSync(join(folder, 'elsewhere'), join(folder, 'run', 'link'));
  makePrivate(join(folder, 'run'), ['engines']);
  expect([modeOf('run'), modeOf('run', 'm1')]).toEqual([0o700, 0o700]);
  expect(modeOf('run', 'm1', 'raft-log.sqlite')).toBe(0o600);
  expect(modeOf('run', 'engines', 'h1', 'passwd')).toBe(0o644);
  expect(modeOf('elsewhere')).toBe(0o644);
});

it('protects the logs of a failure too', () => {
  leave('run', 'logs', 'gateway.log');
  const kept = keepLogs(folder, join(folder, 'run'));
  expect(statSync(kept).mode & 0o777).toBe(0o700);
  expect(statSync(join(kept, 'gateway.log')).mode & 0o777).toBe(0o600);
});
