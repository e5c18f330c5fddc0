// Commands on a host without free file descriptors: only they fail. The limit is set for this process only, by a shell
// that was started before.

import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, jest } from '@jest/globals';
import { CommandShell } from './command-shell';
import { runCommand } from './run-command';
import { ShellPool } from './shell-pool';
import { startProcess } from './start-process';

let limiter: ChildProcessWithoutNullStreams;
beforeAll(() => {
  limiter = spawn('sh');
});
afterAll(() => void limiter.stdin.end());

async function limitFiles(limit: string): Promise<void> {
  limiter.stdin.write(`prlimit --pid ${process.pid} --nofile=${limit} 2>&1; echo done\n`);
  const [said] = (await once(limiter.stdout, 'data')) as [Buffer];
  expect(String(said)).toBe('done\n');
}

describe('without a file descriptor left', () => {
  it('commands fail with the reason, no shells are started in advance, and both work again afterwards', async () => {
    jest.useFakeTimers();
    const spares = new ShellPool();
    const open = readdirSync('/proc/self/fd').length;
    await limitFiles(`${open - 1}:`);
    try {
      expect(() => startProcess('true', [])).toThrow('no file descriptor is left');
      expect(() => new CommandShell()).toThrow('no file descriptor is left');
      expect(() => spares.start(['true'])).toThrow('no file descriptor is left');
      // The refill can't start a process either.
      jest.advanceTimersByTime(1_000);
      jest.clearAllTimers();
      jest.useRealTimers();
      const large = 'x'.repeat(100_000);
      const outcomes = await Promise.all(
        ['', '', '', '', '', '', '', '', large].map((input) => runCommand(['true'], input)),
      );
      for (const { exitCode, stderr } of outcomes) {
        expect([exitCode, stderr]).toEqual([127, expect.stringContaining('no file descriptor')]);
      }
    } finally {
      await limitFiles('$(ulimit -n):');
    }
    expect(await runCommand(['echo', 'again'], '')).toMatchObject({ stdout: 'again\n' });
  });
});
