// The proxy for Docker's plugin calls as a process, through an upgrade of its Node.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, it } from '@jest/globals';
import { eventually } from '@skein/waiting';
import { home } from '../support/skein-command';
import { lackingProgram, skipFileIf } from '../support/where-possible';

skipFileIf(lackingProgram('pgrep', 'procps'));

it('hands its socket to a successor when its Node is replaced, and answers the call that waits', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-proxy-'));
  const [node, socketPath, agentSocket] = ['node', 'skein.sock', 'agent.sock'].map((name) =>
    join(folder, name),
  ) as [string, string, string];
  const waiting: (() => void)[] = [];
  const agent = createServer((asked, reply) =>
    asked.url === '/slow' ? waiting.push(() => reply.end('late')) : reply.end('done'),
  );
  const call = (path: string) =>
    new Promise<string>((resolve, reject) =>
      request({ socketPath, path, agent: false }, (reply) => resolve(text(reply)))
        .on('error', reject)
        .end(),
    );
  const pids = (): string[] =>
    execFileSync('pgrep', ['-f', socketPath], { encoding: 'utf8' }).trim().split('\n');
  const install = (): void => {
    copyFileSync(process.execPath, `${node}.new`);
    renameSync(`${node}.new`, node);
  };
  await once(agent.listen(agentSocket), 'listening');
  install();
  // A Node that has libraries of its own finds them beside its original.
  const env = { LD_LIBRARY_PATH: join(process.execPath, '../../lib') };
  const first = spawn(node, [join(home, 'dist/plugin-proxy.js'), socketPath, agentSocket], {
    env,
    stdio: 'ignore',
  });
  try {
    expect(await eventually(() => call('/'))).toBe('done');
    const slow = call('/slow');
    await eventually(() => waiting.length === 1);
    install();
    await eventually(() => pids().length === 2);
    waiting[0]?.();
    expect(await slow).toBe('late');
    await eventually(() => first.exitCode === 0);
    expect(await call('/')).toBe('done');
  } finally {
    for (const pid of pids()) process.kill(Number(pid));
    agent.close().closeAllConnections();
    rmSync(folder, { recursive: true });
  }
});
