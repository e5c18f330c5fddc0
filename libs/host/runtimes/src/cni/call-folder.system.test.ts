// Runs the plugin's script, as a container runtime does.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { silentLogger } from '@skein/messaging';
import { systemTime } from '@skein/machine';
import { CallFolder, type Answered, type FolderCall } from './call-folder';

const script = join(import.meta.dirname, '../../../../../deploy/cni/skein');

let path: string;
let folder: CallFolder | undefined;
let calls: FolderCall[];
let answer: (call: FolderCall) => Promise<Answered>;
let unread: string[];

beforeEach(() => {
  path = join(mkdtempSync(join(tmpdir(), 'skein-cni-')), 'calls');
  calls = [];
  unread = [];
  answer = async () => ({ exitCode: 0, body: { text: 'it’s "here"\\n' } });
});
afterEach(() => {
  folder?.stop();
  rmSync(join(path, '..'), { recursive: true, force: true });
});

function open(): void {
  const answerCall = async (call: FolderCall) => {
    calls.push(call);
    return { ...(await answer(call)), onUnread: async () => void unread.push(call.id) };
  };
  folder = new CallFolder({ path, answer: answerCall, time: systemTime, logger: silentLogger });
  folder.start();
}

function run(command: string, config = '{}', signal?: AbortSignal) {
  const env = {
    PATH: process.env['PATH'],
    SKEIN_CNI_DIR: path,
    CNI_COMMAND: command,
    CNI_CONTAINERID: 'c1',
    CNI_NETNS: '/run/netns/a',
    CNI_IFNAME: 'eth0',
    CNI_ARGS: 'A=1;B=2',
  };
  return new Promise<{ status: number | null; output: string }>((resolve) => {
    const program = spawn(script, { env, signal, killSignal: 'SIGKILL' });
    let output = '';
    program.stdout.setEncoding('utf8').on('data', (chunk: string) => (output += chunk));
    program.on('error', () => undefined);
    program.on('close', (status) => resolve({ status, output }));
    // The script may end without reading it.
    program.stdin.on('error', () => undefined).end(config);
  });
}

it('passes the environment and the configuration, and prints the answer', async () => {
  open();
  const config = '{\n  "name": "web",\n  "text": "a\\\\b"\n}';
  const { status, output } = await run('ADD', config);
  expect({ status, output: JSON.parse(output) }).toEqual({
    status: 0,
    output: { text: 'it’s "here"\\n' },
  });
  expect(calls[0]?.text.split('\0')).toEqual([
    ...['ADD', 'c1', '/run/netns/a', 'eth0', 'A=1;B=2'],
    config,
  ]);
  expect(unread).toEqual([]);
  expect(readdirSync(path)).toEqual([]);
});

it('answers a hundred calls at once, each with its own result', async () => {
  open();
  answer = async ({ text }) => ({ exitCode: 0, body: { config: text.split('\0').at(-1) } });
  const configs = Array.from({ length: 100 }, (_, index) => `{"name":"n${index}"}`);
  const results = await Promise.all(configs.map((config) => run('ADD', config)));
  expect(results.map(({ output }) => JSON.parse(output).config)).toEqual(configs);
});

it('ends with the code of a refusal, and prints nothing where the runtime expects nothing', async () => {
  open();
  answer = async () => ({ exitCode: 1, body: { code: 7 } });
  expect(await run('CHECK')).toEqual({ status: 1, output: '{"code":7}\n' });
  answer = async () => ({ exitCode: 0 });
  expect(await run('DEL')).toEqual({ status: 0, output: '' });
});

it('passes on configurations and answers that are larger than a pipe', async () => {
  open();
  answer = async ({ text }) => ({ exitCode: 0, body: { config: text.split('\0').at(-1) } });
  const config = JSON.stringify({ text: 'ü'.repeat(200_000) });
  const { status, output } = await run('ADD', config);
  expect(status).toBe(0);
  expect(JSON.parse(output).config === config).toBe(true);
});

it('takes calls that waited for the agent in their order', async () => {
  mkdirSync(path);
  const names = ['c', 'a', 'd', 'b'];
  for (const [at, name] of names.entries()) {
    writeFileSync(join(path, `${name}.call`), name);
    utimesSync(join(path, `${name}.call`), 1_000 + at, 1_000 + at);
  }
  writeFileSync(join(path, 'killed'), '');
  utimesSync(join(path, 'killed'), 1_000, 1_000);
  open();
  expect(calls.map(({ id }) => id)).toEqual(names);
  while (readdirSync(path).length > 0) await new Promise((resolve) => setTimeout(resolve, 5));
  expect(unread).toHaveLength(4);
});

it('answers a call that was made before the agent had started', async () => {
  open();
  folder?.stop();
  const asked = run('ADD');
  while (!readdirSync(path).some((file) => file.endsWith('.call'))) {
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  open();
  expect((await asked).status).toBe(0);
  expect(calls).toMatchObject([{ isRepeated: false }]);
});

it('tells that an earlier run of the agent has begun a call', async () => {
  answer = () => new Promise(() => undefined);
  open();
  const asked = run('ADD');
  while (calls.length === 0) await new Promise((resolve) => setTimeout(resolve, 5));
  folder?.stop();
  answer = async () => ({ exitCode: 0 });
  open();
  expect((await asked).status).toBe(0);
  expect(calls).toMatchObject([{ isRepeated: false }, { isRepeated: true }]);
  expect(readdirSync(path)).toEqual([]);
});

it('reports that nobody has read the answer', async () => {
  open();
  const killer = new AbortController();
  answer = async ({ isAwaited }) => {
    expect(isAwaited()).toBe(true);
    killer.abort();
    while (isAwaited()) await new Promise((resolve) => setTimeout(resolve, 5));
    return { exitCode: 0, body: {} };
  };
  const asked = run('ADD', '{}', killer.signal);
  await asked;
  while (unread.length === 0) await new Promise((resolve) => setTimeout(resolve, 5));
  while (readdirSync(path).length > 0) await new Promise((resolve) => setTimeout(resolve, 5));
});

it('leaves a detach for the next boot if nobody answers during a shutdown', async () => {
  const programs = join(path, '..');
  const timeouts = join(programs, 'timeouts');
  writeFileSync(join(programs, 'systemctl'), '#!/bin/sh\necho stopping', { mode: 0o755 });
  writeFileSync(join(programs, 'timeout'), `#!/bin/sh\necho $1 >>${timeouts}`, { mode: 0o755 });
  const env = { PATH: `${programs}:${process.env['PATH']}`, SKEIN_CNI_DIR: path };
  const program = spawn(script, ['teardown', '/run/netns/a'], { env, stdio: 'ignore' });
  expect(await once(program, 'exit')).toEqual([0, null]);
  expect(readFileSync(timeouts, 'utf8')).toBe('1\n');
  expect(readdirSync(path)).toEqual([expect.stringMatching(/\.call$/)]);
});

it('reads a call of netavark before it refuses it, so that the reason is shown', () => {
  const env = { PATH: process.env['PATH'], SKEIN_CNI_DIR: path };
  const { error, stdout } = spawnSync(script, ['setup'], { env, input: ' '.repeat(1 << 20) });
  expect(error).toBeUndefined();
  expect(String(stdout)).toContain('The Skein agent is not running');
});

it('answers VERSION without an agent, and says what to do about other calls', async () => {
  const { status, output } = await run('VERSION', '{"cniVersion":"1.0.0"}');
  expect({ status, ...JSON.parse(output) }).toEqual({
    status: 0,
    cniVersion: '1.0.0',
    supportedVersions: ['0.3.1', '0.4.0', '1.0.0', '1.1.0'],
  });
  const refusal = await run('ADD');
  expect({ status: refusal.status, ...JSON.parse(refusal.output) }).toMatchObject({
    status: 1,
    code: 11,
  });
  expect(existsSync(path)).toBe(false);
});

it.each(['sh', 'bash'])(
  'reports that the runtime has ended before %s could print the answer',
  async (shell) => {
    open();
    const env = { PATH: process.env['PATH'], SKEIN_CNI_DIR: path, CNI_COMMAND: 'ADD' };
    const program = spawn(shell, [script], { env });
    await once(program.stdout.destroy(), 'close');
    program.stdin.end('{}');
    await once(program, 'exit');
    while (readdirSync(path).length > 0) await new Promise((resolve) => setTimeout(resolve, 5));
    expect(unread).toHaveLength(1);
  },
);
