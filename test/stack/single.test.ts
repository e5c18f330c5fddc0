// A cluster for a small machine: a single process and NATS instead of nine processes.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Stack } from '@skein/harness';
import { demoPrefix, memoryOf, runsDir, singleProcess } from '@skein/local-cluster';
import { home, skein } from '../support/skein-command';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

const mostMib = 250;
const endpoints = '/v1/networks/web/endpoints';

let stack: Stack;
let log = '';

beforeAll(async () => {
  stack = await Stack.start({ hosts: 1, managers: 1, single: true, restart: true });
  log = join(stack.cluster.record.dataDir, 'logs', `${singleProcess}.log`);
  expect((await stack.call('POST', '/v1/networks', { name: 'web' })).status).toBe(201);
});

afterAll(() => stack?.stop());

const environment = () => ({ ...stack.environment, FORCE_COLOR: '1' });

/** Runs `skein` in a shell, and returns its output. */
async function typed(line: string): Promise<string> {
  const args = ['-c', `"$0" "$SKEIN_HOME/dist/cli.js" ${line} 2>&1; true`, process.execPath];
  return (await promisify(execFile)('sh', args, { env: environment() })).stdout;
}

const processes = async () => (await stack.cluster.control.call('status', {})).processes;

const attach = async (name: string): Promise<string> =>
  (await stack.attach('web', 'h1', name))[0] ?? '';

const ping = (container: string, address: string) =>
  stack.cluster.control.call('run', {
    container,
    argv: ['ping', '-c', '1', '-W', '2', address],
    timeoutMs: 10_000,
  });

describe('a cluster in one process', () => {
  let address = '';

  it('consists of that process and NATS, and uses little memory', async () => {
    const all = await processes();
    expect(all.map(({ name }) => name)).toEqual(['nats', singleProcess]);
    const supervisor = memoryOf(stack.cluster.record.supervisor.pid);
    const kib = all.reduce(
      (sum, { proportionalKib }) => sum + proportionalKib,
      supervisor.proportionalKib,
    );
    expect(kib).toBeGreaterThan(0);
    expect(kib / 1_024).toBeLessThan(mostMib);
  });

  it('attaches endpoints, programs the kernel, and passes the address audit', async () => {
    await attach('a');
    address = await attach('b');
    expect((await ping('a', address)).code).toBe(0);
    const audit = await stack.call('POST', '/v1/addresses:audit', {});
    expect(audit.body).toMatchObject({ ok: true, findings: [], silent: [] });
  });

  it('is listed by `status` with pids that are valid outside of it', async () => {
    const runs = JSON.parse(await typed('status --json')) as {
      url: string;
      processes: { pid: number }[];
    }[];
    const listed = runs.find(({ url }) => url === stack.cluster.url)?.processes ?? [];
    expect(listed.map(({ pid }) => readFileSync(`/proc/${pid}/cmdline`, 'utf8'))).toEqual([
      expect.stringContaining('nats-server'),
      expect.stringContaining('single.js'),
    ]);
  });

  it.each(['a --', 'host:h1 --', 'h1 --'])('runs a command with `exec %s`', async (place) => {
    expect(await typed(`exec ${place} echo -- x`)).toBe('-- x\n');
  });

  it('refuses an argument in Latin-1', async () => {
    expect(await typed(`kv put k "$(printf 'gr\\374n')"`)).toContain('is not UTF-8');
  });

  it('prints escape sequences in stored names as text, among its own colors', async () => {
    const name = 'x\x1b[31my\x9b';
    const run = (args: string[]) => stack.commands.run(args, environment());
    const lines = [
      `token create ${name} --role viewer`,
      'token list',
      `kv put ${name} ${name}`,
      'kv history x --prefix',
      'kv get x --prefix',
      `network show ${name}`,
      name,
    ];
    const printed: Record<string, string> = {};
    for (const line of lines) {
      const { stdout, stderr } = await run(line.split(' '));
      printed[line] = stdout + stderr;
    }
    const obeyed = lines.filter((line) => /x\x1b\[31m|\x9b/.test(printed[line] ?? ''));
    expect(obeyed).toEqual([]);
    for (const line of ['token list', 'kv history x --prefix', 'kv get x --prefix']) {
      expect(printed[line]).toContain('x\\u001b[31my\\u009b');
      expect(printed[line]).toMatch(/^\x1b\[1m\w+ *\x1b\[22m/);
    }
    expect((await run(['kv', 'get', name])).stdout).toBe(`${name}\n`);
  });

  it('keeps the committed state and the kernel’s state after kill -9', async () => {
    await stack.cluster.control.call('kill', { process: singleProcess });
    expect((await ping('a', address)).code).toBe(0);
    await stack.cluster.control.call('start', { process: singleProcess });
    const shown = await stack.call('GET', `${endpoints}/b`);
    expect(shown.body.addresses[0]).toContain(address);
    const next = await attach('c');
    expect((await ping('c', address)).code).toBe(0);
    expect(next).not.toBe(address);
  });

  it('stops its services one after the other', async () => {
    await stack.cluster.control.call('stop', { process: singleProcess });
    const lines = readFileSync(log, 'utf8').trim().split('\n');
    expect(JSON.parse(lines.at(-1) ?? '')).toMatchObject({ service: 'single', msg: 'stopped' });
    expect(lines.filter((line) => line.includes('"fatal"'))).toEqual([]);
  });
});

describe('a temporary cluster', () => {
  it('leaves no folder if its start is aborted', async () => {
    const calling = new AbortController();
    const name = `${demoPrefix}called-off-${process.pid}`;
    const starting = Stack.start({
      name,
      hosts: 1,
      managers: 1,
      single: true,
      progress: () => calling.abort(new Error('not wanted any more')),
      signal: calling.signal,
    });
    await expect(starting).rejects.toThrow('not wanted any more');
    expect(existsSync(join(runsDir(home), name))).toBe(false);
  });
});

describe('skein up --single', () => {
  it('refuses more than one host', async () => {
    const { code, stderr } = await skein('up', '--single', '--hosts', '2', '--port', '1');
    expect(code).toBe(2);
    expect(stderr).toContain('one manager and one host');
  });
});
