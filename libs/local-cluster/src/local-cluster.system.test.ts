import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { ControlClient } from './control-client';
import { serveControl } from './control-server';
import type { ControlHandlers } from './control-protocol';
import { LocalCluster } from './local-cluster';
import { runsDir, startTicksOf, writeRecord } from './run-record';

let home = '';
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'skein-local-cluster-'));
  mkdirSync(join(home, '.skein'));
});
afterEach(() => rmSync(home, { recursive: true, force: true }));

/** A cluster whose supervisor is this process, so it counts as running. */
function runs(name: string): void {
  const mark = { pid: process.pid, startTicks: startTicksOf(process.pid) ?? '' };
  writeRecord({
    name,
    dataDir: join(runsDir(home), name),
    outer: mark,
    supervisor: mark,
    url: 'http://127.0.0.1:8480',
    natsUrl: 'nats://127.0.0.1:4222',
    natsCreds: '',
    userNamespace: false,
    startedAt: 0,
  });
}

/** If nothing else prevents the start, it fails because programs are missing. */
const start = (name: string, path = '') =>
  LocalCluster.start({
    home,
    name,
    path,
    hosts: 1,
    managers: 1,
    httpPort: 0,
    natsPort: 0,
    attached: false,
    ephemeral: false,
    restart: false,
    progress: () => undefined,
  });

describe('a permanent cluster', () => {
  it.each([
    ['local', 'local'],
    ['local', 'single'],
    ['single', 'local'],
  ])('while %s runs, starting %s fails with instructions to stop it', async (running, name) => {
    runs(running);
    await expect(start(name)).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining(
        'A local cluster is already running on http://127.0.0.1:8480',
      ),
      facts: { hint: expect.stringContaining('skein down') },
    });
  });
});

it('says why the namespaces could not be created', async () => {
  const programs = join(home, 'programs');
  mkdirSync(programs);
  for (const name of ['ip', 'mount', 'nats-server', 'nsenter', 'unshare']) {
    const script = '#!/bin/sh\necho "$0: Operation not permitted" >&2\nexit 1\n';
    writeFileSync(join(programs, name), script, { mode: 0o755 });
  }
  await expect(start('local', programs)).rejects.toThrow(
    /^Failed to create the namespaces of the cluster .*unshare: Operation not permitted/,
  );
});

describe('the control socket', () => {
  it('returns an error that describes an invalid request', async () => {
    const path = join(home, 'control.sock');
    const server = await serveControl(path, {} as ControlHandlers);
    const client = await ControlClient.connect(path);
    try {
      await expect(client.call('addContainer', { name: 'x/../y' })).rejects.toMatchObject({
        code: 'invalid_request',
        field: 'name',
        message: "name: expected a–z 0–9 -, at most 63, as in 'web-1'",
      });
    } finally {
      client.close();
      server.close();
    }
  });
});
