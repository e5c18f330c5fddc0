// `skein cluster test` on a whole cluster: it passes, it names the faults of the underlay, and it leaves nothing, whatever is killed.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { TestReport } from '@skein/contracts';
import { Stack } from '@skein/harness';
import { underlayAddress } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import { home } from '../support/skein-command';
import { describeWherePossible } from '../support/where-possible';
import { lackingWireguard } from '../support/wireguard';

const cli = join(home, 'dist/cli.js');
let stack: Stack;
let before: unknown;

const get = async (path: string) => (await stack.call('GET', path)).body;

/** The records in the store, and the namespaces. */
async function objects(): Promise<unknown> {
  const { kvs = [] } = await get('/v1/kv?prefix=/skein/&limit=1000');
  const keys = (kvs as { key: string }[]).map(({ key }) => key);
  const { names } = await stack.cluster.control.call('netnsList', {});
  return [
    ...keys.filter((key) => /^\/skein\/(network|vni|endpoint|address|service|po|detach)/.test(key)),
    ...names.sort(),
  ];
}

async function leavesNothing(): Promise<void> {
  const isSame = async () => JSON.stringify(await objects()) === JSON.stringify(before);
  await eventually(isSame, 90_000).catch(() => undefined);
  expect(await objects()).toEqual(before);
}

async function drop(host: string, rule: string | null): Promise<void> {
  const chain = `chain in { type filter hook input priority 0; ${rule} drop; }`;
  const script = rule === null ? 'delete table inet fault' : `table inet fault { ${chain}\n}`;
  const run = { netns: `host-${host}`, argv: ['nft', script] };
  expect(await stack.cluster.control.call('run', run)).toMatchObject({ code: 0, stderr: '' });
}

/** Kills the command when the hosts have endpoints of the test. */
async function startAndKill(): Promise<void> {
  const child = spawn(process.execPath, [cli, 'cluster', 'test'], {
    env: stack.environment,
    stdio: 'ignore',
  });
  const ended = once(child, 'exit');
  const hasEndpoints = async () => (await get('/v1/kv?prefix=/skein/endpoint/')).count > 0;
  await eventually(hasEndpoints, 60_000).finally(() => child.kill('SIGKILL'));
  expect(await ended).toEqual([null, 'SIGKILL']);
}

describeWherePossible(await lackingWireguard(), 'skein cluster test', () => {
  beforeAll(async () => {
    stack = await Stack.start({ managers: 1 });
    // A user's network that looks like one of a test.
    const name = 'skein-test-12345678-clear';
    expect((await stack.call('POST', '/v1/networks', { name })).status).toBe(201);
    before = await objects();
  });

  afterAll(() => stack?.stop());

  it('passes every check on healthy hosts', async () => {
    const { control } = stack.cluster;
    const outside = `${underlayAddress}:18099`;
    const argv = [process.execPath, '-e', 'net.createServer((s) => s.end()).listen(18099)'];
    const server = control.call('run', { world: true, argv, tag: 'outside', timeoutMs: 120_000 });
    const run = await stack.commands.run(['cluster', 'test', '--outside', outside]);
    await control.call('interrupt', { tag: 'outside' });
    await server;
    expect(run.stdout).toMatch(/\n\n✔ 21 passed; 3 of 3 pairs of hosts; [\d.]+ s\n$/);
    expect(run.code).toBe(0);
    await leavesNothing();
  });

  it('tests a single host, and does not count encryption as passed there', async () => {
    const { code, stdout } = await stack.commands.run(['cluster', 'test', '--hosts', 'H2']);
    expect(stdout).toMatch(/\nh2 +passed +passed +skipped +passed +passed +passed\n\n/);
    expect(code).toBe(0);
  });

  it('names a closed VXLAN port, a closed WireGuard port and a path with a small MTU', async () => {
    await drop('h1', 'meta l4proto udp meta length > 1300');
    await drop('h2', 'udp dport 4789');
    await drop('h3', 'udp dport { 51830, 51831 }');
    const { code, stdout } = await stack.commands.run(['cluster', 'test', '--json']);
    for (const host of ['h1', 'h2', 'h3']) await drop(host, null);
    const failures = (JSON.parse(stdout) as TestReport).findings
      .filter(({ result }) => result === 'failed')
      .map(({ checks, detail }) => `${checks.join()}: ${detail}`);
    expect(failures.sort()).toEqual([
      expect.stringMatching(/^clear: no packets arrive at h2 from h1, h3: open 4789\/udp/),
      expect.stringMatching(/^clear: only small packets pass between h[13] and h[13].* of 1300,/),
      expect.stringMatching(/^encrypted: no packets pass between h3 and h1, h2: open 51830\/udp/),
      expect.stringMatching(/^encrypted: only small packets pass between h[12] and h[12]/),
    ]);
    expect(code).toBe(5);
    expect((await get('/v1/hosts/h1')).underlayMtu).toBe(1_500);
    await leavesNothing();
  });

  it.each([[[]], [['registry', 'agent-h3']]])(
    'leaves nothing when the command is killed, and with it %j',
    async (processes: string[]) => {
      // With a closed port, the test lasts long enough to be interrupted.
      await drop('h2', 'udp dport 4789');
      await startAndKill();
      const { control } = stack.cluster;
      for (const name of processes) await control.call('kill', { process: name });
      await drop('h2', null);
      for (const name of processes) await control.call('start', { process: name });
      await leavesNothing();
    },
  );
});
