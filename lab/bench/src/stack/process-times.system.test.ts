import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, it } from '@jest/globals';
import { descendantsMs } from './process-times';

it('counts a command that has ended in a shell that still runs', async () => {
  const spin = 'for (;;) { const t = process.cpuUsage(); if (t.user + t.system > 200_000) break; }';
  const before = descendantsMs(process.pid);
  const shell = spawn('sh', ['-c', '"$0" -e "$1"; echo done; read line', process.execPath, spin]);
  await once(shell.stdout, 'data');
  const usedMs = descendantsMs(process.pid) - before;
  shell.stdin.end();
  await once(shell, 'exit');
  expect(usedMs).toBeGreaterThanOrEqual(180);
});
