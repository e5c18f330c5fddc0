// The server of the edge check on loopback, and the script with which keepalived asks it.

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { freePort } from '@skein/free-port';
import { homeFolder } from '@skein/machine';
import { EdgeCheck } from './edge-check';

let folder: string;
let port: number;
let check: EdgeCheck;
let isDrained: boolean;

function checkAt(edgeCheckPort: number | undefined): EdgeCheck {
  const facts = { isRefused: false, isCutOff: false, lostHosts: new Set<string>(), faults: [] };
  return new EdgeCheck(
    { edgeCheckPort, edgeCheckAddress: '127.0.0.1', shutdownDelayMs: 7_000 },
    () => Promise.resolve({ ...facts, isDrained, silentHosts: new Set(), share: { networks: [] } }),
  );
}

async function ask(path: string, method = 'GET'): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { method });
  return `${response.status} ${await response.text()}`.trim();
}

async function beginRequest(localAddress: string): Promise<void> {
  const socket = connect({ host: '127.0.0.1', port, localAddress }).on('error', () => undefined);
  await once(socket, 'connect');
  socket.resume().write('GET / HTTP/1.1\r\nX: ');
}

/** Returns the exit code of the script, and what it has printed. */
function serves(...ports: string[]): Promise<string> {
  const script = join(homeFolder(), 'deploy/keepalived/skein-serves');
  const env = { ...process.env, SKEIN_SETTINGS_DIR: folder, SKEIN_RUN_DIR: folder };
  return new Promise((resolve) =>
    execFile(script, ports, { env }, (error, stdout, stderr) =>
      resolve(`${error?.code ?? 0} ${stdout}${stderr}`.trim()),
    ),
  );
}

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skein-edge-'));
  port = await freePort();
  isDrained = false;
  check = checkAt(port);
  writeFileSync(join(folder, 'agent.env'), `SKEIN_EDGE_CHECK_PORT=${port}\n`);
});
afterEach(() => {
  check.stop();
  rmSync(folder, { recursive: true });
});

describe('the server of the edge check', () => {
  it.each([
    ['/', '200 yes'],
    ['/?from=balancer', '200 yes'],
    ['/Ports/53/UDP/', '503 no: port 53/udp is not published on this host'],
    ['/ports/https', "400 Invalid port 'https'"],
    ['/ports/%', '400 '],
    ['/healthz', '404 Path not found'],
  ])('answers %s with %s', async (path, answer) => {
    await check.start();
    expect(await ask(path)).toContain(answer);
  });

  it.each(['HEAD', 'OPTIONS'])('answers %s, which some balancers send', async (method) => {
    await check.start();
    expect(await ask('/', method)).toMatch(/^200/);
  });

  it.each([
    ['version 1', 'PROXY TCP4 192.0.2.7 192.0.2.1 40000 8481\r\n'],
    ['version 2', '\r\n\r\n\0\r\nQUIT\n\x20\0\0\x03\x04\0\0'],
  ])('answers after a PROXY header of %s', async (_, header) => {
    await check.start();
    const socket = connect(port, '127.0.0.1');
    socket.write(`${header}GET / HTTP/1.0\r\n\r\n`);
    expect(String(await once(socket, 'data'))).toMatch(/^HTTP\/1.1 200/);
    socket.destroy();
  });

  it.each([
    ['one machine', () => '127.0.0.2'],
    ['the address of the balancer', () => '127.0.0.1'],
    ['as many machines', (index: number) => `127.1.${index >> 7}.${(index % 128) + 1}`],
  ])('answers beside 300 unfinished requests from %s', async (_, addressOf) => {
    await check.start();
    for (let index = 0; index < 300; index += 1) await beginRequest(addressOf(index));
    expect([await ask('/'), await serves()]).toEqual(['200 yes', '0 yes']);
  });

  it('fails from the announcement of a shutdown, which must then wait', async () => {
    await check.start();
    expect(check.announceShutdown()).toBe(7_000);
    expect(await ask('/')).toBe('503 no: this host is shutting down');
  });

  it('delays no shutdown while it is off', async () => {
    check = checkAt(undefined);
    await check.start();
    expect(check.announceShutdown()).toBe(0);
  });

  it('keeps its port closed until a share is programmed', async () => {
    await check.open();
    await expect(ask('/')).rejects.toThrow('fetch failed');
  });

  it('has a fault while another program has its port, and takes it later', async () => {
    const other = createServer().listen(port, '127.0.0.1');
    await once(other, 'listening');
    await check.start();
    expect(check.faults[0]?.message).toContain(`another program has port ${port}/tcp`);
    await once(other.close(), 'close');
    await check.open();
    expect([await ask('/'), check.faults]).toEqual(['200 yes', []]);
  });
});

describe('skein-serves', () => {
  beforeEach(() => check.start());

  it.each([
    [[], '0 yes'],
    [['53/udp', '443'], '1 no: port 53/udp is not published on this host'],
    [['https'], "2 skein-serves: Invalid port 'https'"],
  ])('with %j gives %s', async (ports, outcome) => {
    expect(await serves(...ports)).toContain(outcome);
  });

  it('reads the setting as systemd does', async () => {
    const lines = ['SKEIN_EDGE_CHECK_PORT=', ` SKEIN_EDGE_CHECK_PORT = "${port}"\r`, '# A=1'];
    writeFileSync(join(folder, 'agent.env'), lines.join('\n'));
    expect(await serves()).toBe('0 yes');
    writeFileSync(join(folder, 'agent.env'), `#SKEIN_EDGE_CHECK_PORT=${port}`);
    expect(await serves()).toMatch(/^2 .*the edge check is off/);
  });

  it('keeps a recent yes while the agent is away, and no old one', async () => {
    await serves();
    check.stop();
    expect(await serves()).toMatch(/^0 yes, \d+ s ago/);
    writeFileSync(join(folder, 'served-'), `${Math.floor(Date.now() / 1_000) - 31}\n`);
    expect(await serves()).toBe(`1 no: the agent does not answer on port ${port}`);
  });

  it('does not return to a yes after a no', async () => {
    await serves();
    isDrained = true;
    expect(await serves()).toBe('1 no: this host is drained');
    check.stop();
    expect(await serves()).toMatch(/^1 /);
  });
});
