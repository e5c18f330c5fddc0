// From an audit to a policy on a whole cluster, with real connections: the command line, and then the page.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { FlowList } from '@skein/contracts';
import { CommandHost, Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { Browser, chromiumIsMissing } from '../dashboard/browser';
import { home } from '../support/skein-command';
import { describeWherePossible } from '../support/where-possible';

const containers = {
  db: { host: 'h1', service: 'db', addresses: ['10.84.0.10', 'fd84::10'] },
  'web-1': { host: 'h1', service: 'web' },
  'web-2': { host: 'h2', service: 'web' },
  pool: { host: 'h2' },
  intruder: { host: 'h3' },
};
type Name = keyof typeof containers | 'job';
const containerOf = (name: string): string => `flows-${name}`;

/** Port 80 tells how many connections port 5432 has. */
const server = `const net = require('net'); const db = net.createServer(() => {}).listen(5432);
  net.createServer((socket) => db.getConnections((_, count) => socket.end(String(count)))).listen(80)`;

let stack: Stack;
let commands: CommandHost;
let folder: string;
let env: NodeJS.ProcessEnv;
const running = new Map<Name, Promise<unknown>>();

async function skein(line: string): Promise<string> {
  const { stdout, stderr } = await commands.run(line.split(' '));
  return stdout + stderr;
}

async function sh(name: Name, script: string): Promise<string> {
  const argv = ['bash', '-c', script];
  const result = await stack.cluster.control.call('run', { container: containerOf(name), argv });
  return (result.stdout + result.stderr).trim();
}

const ask = (name: Name, address = '10.84.0.10') => sh(name, `cat </dev/tcp/${address}/80`);

function start(name: Name, ...argv: string[]): void {
  const [container, timeoutMs] = [containerOf(name), 300_000];
  running.set(
    name,
    stack.cluster.control.call('run', { container, argv, tag: container, timeoutMs }),
  );
}

async function attach(name: string, more: object): Promise<void> {
  const { netns } = await stack.cluster.control.call('addContainer', { name: containerOf(name) });
  const endpoint = { name, sandbox: { netns }, ...more };
  const { status } = await stack.call('POST', '/v1/networks/shop/endpoints?wait=20000', endpoint);
  expect(status).toBe(201);
}

async function flows(options = ''): Promise<string[]> {
  const list = JSON.parse(await skein(`flows shop --json ${options}`.trim())) as FlowList;
  expect(list).toMatchObject({ silent: [], missed: 0 });
  return list.flows.map(
    ({ from, to, protocol, port, verdict, count }) =>
      `${from.name} ${to.name} ${port ?? protocol} ${verdict} ${count}`,
  );
}

beforeAll(async () => {
  stack = await Stack.shared();
  folder = mkdtempSync(join(tmpdir(), 'skein-flows-'));
  const { url, token } = stack.cluster;
  env = { PATH: process.env['PATH'], SKEIN_HOME: home, SKEIN_URL: url, SKEIN_TOKEN: token };
  commands = new CommandHost(join(home, 'dist/cli.js'), folder, env);
  await skein('network create shop --subnet 10.84.0.0/24 --subnet fd84::/64');
  for (const [name, more] of Object.entries(containers)) await attach(name, more);
  start('db', process.execPath, '-e', server);
  await eventually(async () => expect(await ask('web-1')).toBe('0'));
  start(
    'pool',
    'bash',
    '-c',
    'exec 3</dev/tcp/10.84.0.10/5432 4</dev/tcp/10.84.0.10/5432; exec cat <&3',
  );
  await eventually(async () => expect(await ask('web-1')).toBe('2'));
});

afterAll(async () => {
  for (const [name, ended] of running) {
    await stack.cluster.control.call('interrupt', { tag: containerOf(name) });
    await ended;
  }
  commands?.stop();
  await stack?.stop();
  rmSync(folder, { recursive: true, force: true });
});

it('tells how to start collecting', async () => {
  expect(await skein('flows shop')).toContain('skein network update shop --flows');
  expect(await skein('policy suggest shop')).toContain('skein network update shop --policy audit');
});

it('counts each connection of an audit once, also idle ones from before it', async () => {
  await skein('network update shop --policy audit');
  await Promise.all([ask('web-1'), ask('web-2'), ask('web-2', 'fd84::10')]);
  await sh(
    'web-2',
    'exec 3>/dev/udp/10.84.0.10/514; echo a >&3; echo b >&3; ping -c 2 -i 0.01 10.84.0.10',
  );
  expect(await flows()).toEqual([
    'pool db 5432 audited 2',
    'web db icmp audited 1',
    'web db 80 audited 3',
    'web db 514 audited 1',
  ]);
  expect(await flows('--endpoints')).toContain('web-2 db 80 audited 2');
});

it('shows in a dry run what a file would refuse', async () => {
  writeFileSync(join(folder, 'few.yaml'), 'rules: [{ from: web, to: db }]');
  const printed = await skein('policy apply shop -f few.yaml --dry-run');
  expect(printed).toMatch(/^pool +db +5432\/tcp +2 /m);
  expect(printed).not.toMatch(/^web +db/m);
});

it('suggests a file that keeps the application working under deny, and lists what is denied', async () => {
  await skein('policy allow shop --from web --to db --port icmp --name ping');
  const { stdout } = await commands.run(['policy', 'suggest', 'shop']);
  writeFileSync(join(folder, 'rules.yaml'), stdout);
  await skein('policy apply shop -f rules.yaml');
  expect((await skein('policy list shop')).match(/^\S+(?= +(name|service)=)/gm)).toEqual([
    ...['ping', 'pool-to-db-5432', 'web-to-db-80-514-udp'],
  ]);
  expect(await flows('--denied')).toEqual([]);
  await skein('network update shop --policy deny');
  expect(await ask('web-2')).toBe('2');
  expect(await ask('intruder')).toContain('refused');
  expect(await flows('--denied')).toEqual(['intruder db 80 denied 1']);
  expect(await skein('policy suggest shop')).not.toContain('intruder');
  expect(await skein('policy suggest shop --denied')).toContain('from: name=intruder');
});

describeWherePossible(
  chromiumIsMissing ? 'not installed: apt install chromium' : null,
  'the page',
  () => {
    let browser: Browser;
    beforeAll(async () => void (browser = await Browser.open()));
    afterAll(() => browser?.close());

    async function openAs(role: string): Promise<void> {
      const name = `flows-${role}`;
      const { token } = (await stack.call('POST', '/v1/tokens', { name, role })).body;
      await browser.page.goto('about:blank');
      await browser.page.goto(`${stack.cluster.url}/#token=${token}`);
      await browser.page.getByRole('link', { name: 'Flows' }).click();
      await browser.page.getByRole('img', { name: /no rule allows 1$/ }).waitFor();
    }

    it('draws a denied flow in red, and lets an operator allow it', async () => {
      const { page } = browser;
      await openAs('viewer');
      await page.getByText('Read-only').waitFor();
      expect(await page.getByRole('button', { name: /^Allow/ }).count()).toBe(0);
      await openAs('operator');
      const stroke = `getComputedStyle(document.querySelector('.refused .line')).stroke`;
      expect(await page.evaluate(stroke)).toBe('rgb(184, 35, 58)');
      expect(await browser.barriers()).toEqual([]);
      await browser.screenshot('flows');
      await page.locator('.refused .head').click();
      expect(await page.getByRole('textbox', { name: 'From' }).inputValue()).toBe('name=intruder');
      await page.keyboard.press('Escape');
      await page.getByRole('button', { name: 'Allow intruder to db, 80/tcp' }).press('Enter');
      await page.getByText('Opens 1 flow').waitFor();
      await page.getByRole('textbox', { name: 'Ports' }).press('Enter');
      await page.getByRole('cell', { name: 'allowed by intruder-to-db-80' }).waitFor();
      await page.getByRole('dialog').waitFor({ state: 'detached' });
      expect(await ask('intruder')).toBe('2');
      expect(browser.faults).toEqual([]);
    });
  },
);

it('keeps the attempt of a container that was the last one of its host, and has ended', async () => {
  await stack.call('DELETE', '/v1/networks/shop/endpoints/intruder?wait=20000');
  await attach('job', { host: 'h3' });
  await sh('job', 'true </dev/tcp/10.84.0.10/5432');
  await stack.call('DELETE', '/v1/networks/shop/endpoints/job?wait=20000');
  expect(await flows('--denied')).toEqual(['intruder db 80 denied 1', 'job db 5432 denied 1']);
});

it('follows new attempts, and tells when the kernel had no room for them', async () => {
  const args = [join(home, 'dist/cli.js'), 'flows', 'shop', '--denied', '--follow'];
  const child = spawn(process.execPath, args, { env });
  const ended = once(child, 'close');
  let printed = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (printed += text));
  try {
    await eventually(async () => expect(printed).toContain('job → db 5432/tcp  denied  1 in all'));
    await sh('pool', 'for port in {1..9000}; do echo >/dev/udp/10.84.0.10/$port; done');
    await eventually(async () => /too many different flows: \d+/.test(printed));
  } finally {
    child.kill('SIGINT');
  }
  expect(await ended).toEqual([0, null]);
  expect(printed.match(/job → db/g)).toHaveLength(1);
  expect(await skein('flows shop')).toMatch(/^pool +db +5432\/tcp +2 .* allowed by/m);
});
