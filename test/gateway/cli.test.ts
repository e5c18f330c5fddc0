// The CLI as a real process with a real gateway and manager. The registry and ipam are simulated.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createCertificateAuthority, createServerCertificate } from '@skein/authority';
import {
  builtProgram,
  CommandHost,
  inherited,
  type ProcessCluster,
  startCommand,
  startNatsServer,
} from '@skein/harness';
import { refusingPort, type RefusingPort } from '../support/refusing-port';
import { startGateway, tokens, type GatewayProcess } from './gateway-process';
import { startStandIns, type StandIns } from './stand-in-services';

let folder: string;
let nats: ProcessCluster;
let services: StandIns;
let gateway: GatewayProcess;
let nobody: RefusingPort;
let commands: CommandHost;

beforeAll(async () => {
  nats = await startNatsServer();
  folder = nats.folder;
  services = await startStandIns(nats);
  gateway = await startGateway(nats);
  nobody = await refusingPort();
  await mkdir(join(folder, 'work', '.skein'), { recursive: true });
  await mkdir(join(folder, 'work', 'below'));
  const client = { url: gateway.url, token: tokens.admin };
  await writeFile(join(folder, 'work', '.skein', 'client.json'), JSON.stringify(client));
  commands = new CommandHost(builtProgram('cli'), join(folder, 'work', 'below'), inherited);
  nats.beforeStop(() => commands.stop());
});

afterAll(async () => {
  nobody?.close();
  await nats.stop();
});

/** A command with standard input or settings gets a process of its own. */
function skein(args: string, extra?: { env?: Record<string, string>; stdin?: string }) {
  if (extra === undefined) return commands.run(args.split(' '));
  const env = { ...inherited, ...extra.env };
  const { child, ended } = startCommand(args.split(' '), join(folder, 'work', 'below'), env);
  child.stdin.end(extra.stdin ?? '');
  return ended;
}

describe('skein', () => {
  it('creates a network and shows it, as text and as JSON', async () => {
    const made = await skein('network create web --label team=a');
    expect(made).toMatchObject({ code: 0, stderr: '' });
    expect(made.stdout).toMatch(/^network web created, with [\d./]+\n$/);
    expect((await skein('network show web')).stdout).toMatch(/^name +web$/m);
    const shown = await skein('network show web --json');
    expect(JSON.parse(shown.stdout)).toMatchObject({ name: 'web', labels: { team: 'a' } });
  });

  it('lists every page of networks as one table', async () => {
    await skein('network create more');
    const { stdout } = await skein('network list');
    const lines = stdout.trim().split('\n');
    expect(lines[0]).toMatch(/^NAME +ID +VNI +SUBNETS +ENDPOINTS +HOSTS$/);
    expect(lines.slice(1).map((line) => line.split(' ')[0])).toEqual(['web', 'more']);
  });

  it('warns about an endpoint that its host could not plug in', async () => {
    const made = await skein('attach web --host h1 --name a --netns /run/netns/a');
    expect(made.code).toBe(0);
    expect(made.stdout).toMatch(/^programmed +not yet on h3$/m);
    expect(made.stderr).toContain('no such namespace (sandbox_not_found)');
  });

  it.each([
    ['network show nowhere', 3, 'network_not_found'],
    ['network create web', 4, 'network_name_taken'],
    ['network create under_score', 2, 'invalid_request'],
    ['kv txn no-such-file', 2, 'invalid_request'],
  ])('%s ends with %i and %s', async (args, code, name) => {
    const run = await skein(args, { stdin: '' });
    expect(run.code).toBe(code);
    expect(run.stdout).toBe('');
    expect(run.stderr).toMatch(/^error: /);
    expect(run.stderr).toContain(name);
  });

  it.each([
    'nonsense',
    'network',
    'network create',
    'network create a b',
    'attach web',
    'events --from x',
  ])('rejects the usage %p', async (args) => {
    const run = await skein(args);
    expect([run.code, run.stdout]).toEqual([2, '']);
    expect(run.stderr).not.toBe('');
  });

  it('distinguishes a missing gateway, a wrong token and an insufficient role', async () => {
    const away = await skein('host list', {
      env: { SKEIN_URL: `http://127.0.0.1:${nobody.port}` },
    });
    expect(away).toMatchObject({ code: 5, stdout: '' });
    expect(away.stderr).toContain('Cannot connect to the gateway');
    const wrong = await skein('host list', { env: { SKEIN_TOKEN: 'nobody' } });
    expect(wrong.code).toBe(6);
    const low = await skein('network create low', { env: { SKEIN_TOKEN: tokens.viewer } });
    expect(low).toMatchObject({ code: 6 });
    expect(low.stderr).toContain('requiredRole operator');
  });

  it('sends no token to an unknown server, although NODE_TLS_REJECT_UNAUTHORIZED is 0', async () => {
    const nowMs = Date.now();
    const root = await createCertificateAuthority(nowMs);
    const made = await createServerCertificate(root, { names: ['127.0.0.1'], nowMs });
    const server = createServer({ cert: made.certificate, key: made.key }, (_request, answer) =>
      answer.end('{"hosts":[]}'),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const env = { SKEIN_URL: url, SKEIN_TOKEN: 'secret', NODE_TLS_REJECT_UNAUTHORIZED: '0' };
    const { stderr } = await skein('host list', { env }).finally(() => server.close());
    expect(stderr).toContain('UNABLE_TO_VERIFY_LEAF_SIGNATURE');
  });

  it('prints errors as JSON if asked to', async () => {
    const { stderr } = await skein('network show nowhere --json');
    expect(JSON.parse(stderr)).toMatchObject({ error: { code: 'network_not_found' } });
  });

  it.each([
    ['nonsense --json', undefined],
    ['network create --json', 'name'],
    ['network create a b --json', undefined],
    ['--json network create a', 'json'],
    ['events --from x --json', 'from'],
  ])('prints the error of the usage %p as JSON', async (args, field) => {
    const { code, stdout, stderr } = await skein(args);
    expect({ code, stdout }).toEqual({ code: 2, stdout: '' });
    const { error } = JSON.parse(stderr);
    expect([error.code, error.field]).toEqual(['invalid_request', field]);
  });

  it('writes, reads and compares keys', async () => {
    expect((await skein('kv put k v')).code).toBe(0);
    expect((await skein('kv get k')).stdout).toBe('v\n');
    const compare = [{ key: 'k', target: 'value', operator: '=', value: 'other' }];
    const txn = await skein('kv txn', { stdin: JSON.stringify({ compare }) });
    expect(txn.code).toBe(4);
    expect((await skein('kv get none')).code).toBe(3);
  });

  it('warns a script whose transaction changes keys of Skein', async () => {
    const stdin = JSON.stringify({ success: [{ type: 'delete', key: '/skein/none' }] });
    const stderr = expect.stringContaining('internal state');
    expect(await skein('kv txn', { stdin })).toMatchObject({ code: 0, stderr });
    expect(await skein('kv txn --yes', { stdin })).toMatchObject({ code: 0, stderr: '' });
  });

  it('waits for standard input that comes in parts, as from ssh', async () => {
    // The pipe holds only a part of this, so the command finds it empty several times.
    const stdin = `${' '.repeat(900_000)}no login`;
    const { stderr } = await skein('context add late', { stdin });
    expect(stderr).toContain("expected the output of 'skein context export");
  });

  it('reports the wrong part of a transaction, with examples', async () => {
    const stdin = JSON.stringify({ success: [{ type: 'get', key: 'k' }] });
    const { code, stderr } = await skein('kv txn', { stdin });
    expect(code).toBe(2);
    expect(stderr).toMatch(
      /^error: Field 'success\.0\.type': 'get' is not one of put, delete, range, txn$/m,
    );
    expect(stderr).toMatch(/^ +hint +Examples of operations: {"type":"put"/m);
  });

  it('prints past events, one per line', async () => {
    const event = services.happen('network.deleted', 'n9');
    const { stdout } = await skein(`events --from ${event.revision}`);
    expect(stdout).toMatch(new RegExp(`^ *${event.revision} .*network.deleted`));
    const json = await skein('events --from 0 --json');
    const lines = json.stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(lines.at(-1)).toMatchObject({ type: 'network.deleted', revision: event.revision });
  });

  it('finds out why the cluster can’t be used', async () => {
    const well = await skein('doctor');
    expect(well.code).toBe(0);
    expect((await skein('doctor --all')).stdout).toContain('NATS is connected, m1 is the leader');
    const ill = await skein('doctor --json', {
      env: { SKEIN_URL: `http://127.0.0.1:${nobody.port}` },
    });
    expect(ill.code).toBe(5);
    expect(JSON.parse(ill.stdout)).toMatchObject({ ok: false });
  });
});
