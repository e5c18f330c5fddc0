// Fast tests use no real timers, sockets or processes. A test of those is named `*.system.test.ts`, and runs with the system tests.

import { expect, it } from '@jest/globals';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const root = join(import.meta.dirname, '../..');
const socketOrProcess =
  /^import (?!type )[^;]*'node:(net|dgram|https?|http2|child_process)'|\.listen\(|\bfetch\(/m;
const timer = /(?<!jest\.)\bset(Timeout|Interval)\b|@skein\/waiting/;

it('no fast test opens a socket, starts a process or waits for a real timer', () => {
  const fastTests = ['apps', 'libs', 'lab']
    .flatMap((top) =>
      readdirSync(join(root, top), { recursive: true, encoding: 'utf8' }).map((path) =>
        join(top, path),
      ),
    )
    .filter((path) => /(?<!\.system|\.trial)\.test\.ts$/.test(path));
  const offending = fastTests.filter((path) => {
    const text = readFileSync(join(root, path), 'utf8');
    return socketOrProcess.test(text) || (timer.test(text) && !text.includes('useFakeTimers('));
  });
  expect(fastTests.length).toBeGreaterThan(100);
  expect(offending).toEqual([]);
});

it('the clock of a fast test advances only while the test waits for a timer', async () => {
  const startMs = Date.now();
  // The uptime is the real time.
  const busyUntil = process.uptime() + 0.05;
  while (process.uptime() < busyUntil) await new Promise((resolve) => setImmediate(resolve));
  expect(Date.now() - startMs).toBe(0);
  await new Promise((resolve) => setTimeout(resolve, 7));
  expect(Date.now() - startMs).toBe(7);
});
