// Runs docs/guides/without-init.md: keys from the command line, a NATS server and services that use them, and a real
// agent that joins with a token. All on loopback; no endpoint is attached, so the kernel is not changed.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { createHostKey, signText } from '@skein/authority';
import { parseClusterToken, secretsRequestText } from '@skein/contracts';
import { createCluster, defaultPorts, managerCertificate } from '@skein/install';
import { eventually } from '@skein/waiting';
import { freePort } from '@skein/free-port';
import { inherited, ProcessCluster } from '@skein/harness';
import { Api } from '../../apps/cli/src/client/api';
import { usualPlaces } from '../../apps/cli/src/doctor/agent-checks';
import { waitUntilUp } from '../../apps/cli/src/machine/agent-start';
import { examineAll } from '../../apps/cli/src/doctor/doctor';
import { contactCluster, demandDatagrams } from '../../apps/cli/src/machine/gateway-contact';
import { refusingPort } from '../support/refusing-port';
import { home } from '../support/skein-command';
import { itWherePossible } from '../support/where-possible';
import { lackingWireguard } from '../support/wireguard';
import { lackingNamespaces } from '../kernel/support/run-scenario';

/** The agents run in this machine's own namespaces. Only root can read their firewall. */
const lackingRights = process.getuid?.() === 0 ? await lackingNamespaces() : 'needs root';
const itAsRoot = itWherePossible(lackingRights);
const canEncrypt = (lackingRights ?? (await lackingWireguard())) === null;

const run = promisify(execFile);
const adminToken = 'an-admin-token-of-this-test';
let cluster: ProcessCluster;
let folder: string;
let gatewayPort: number;

const authority = (file: string): string => join(folder, 'authority', file);

/** Runs the command line and returns its output. */
async function skein(...args: readonly string[]): Promise<string> {
  const env = {
    ...inherited,
    SKEIN_URL: `http://127.0.0.1:${gatewayPort}`,
    SKEIN_TOKEN: adminToken,
  };
  const { stdout } = await run(process.execPath, [join(home, 'dist/cli.js'), ...args], { env });
  return stdout;
}

const start = (app: string, env: Record<string, string>): Promise<void> =>
  startProgram(app, [process.execPath, '--no-warnings', join(home, `dist/${app}.js`)], {
    SKEIN_NATS_URL: cluster.natsUrl,
    ...env,
  });

/** Resolves when the program logs that it is ready. */
async function startProgram(
  app: string,
  command: readonly string[],
  env: Record<string, string>,
): Promise<void> {
  const name = `${app}-${cluster.names.length}`;
  await cluster.launch({ name, command, env, saysReady: false });
  await cluster.logged(name, '"msg":"ready"');
}

const lastProgram = (): string => cluster.names.at(-1) ?? '';

const service = (name: string, env: Record<string, string> = {}) =>
  start(name, {
    SKEIN_NATS_CREDS: authority(`${name}.creds`),
    SKEIN_NATS_INBOX: `_INBOX.${name}`,
    SKEIN_REPLICA_ID: `${name}-1`,
    SKEIN_DATA_DIR: join(folder, name),
    ...env,
  });

const agent = (id: string, env: Record<string, string>) =>
  start('host-agent', {
    SKEIN_HOST_ID: id,
    SKEIN_HOST_NAME: id,
    SKEIN_VTEP: '127.0.0.2',
    SKEIN_UNDERLAY_MTU: '1500',
    SKEIN_NATS_CREDS: authority('join.creds'),
    SKEIN_IDENTITY_DIR: join(folder, id),
    ...env,
  });

beforeAll(async () => {
  cluster = new ProcessCluster();
  folder = cluster.folder;
  gatewayPort = await freePort();
});
afterAll(() => cluster.stop());

describe('a host can join', () => {
  it('with keys from the command line, which keeps them when it runs again', async () => {
    await skein('authority', 'create', join(folder, 'authority'));
    const keys = readFileSync(authority('keys.json'), 'utf8');
    const before = readFileSync(authority('join.creds'), 'utf8');
    const told = await skein('authority', 'create', join(folder, 'authority'), '--json');
    expect(JSON.parse(told)).toMatchObject({ isNew: false });
    expect(readFileSync(authority('keys.json'), 'utf8')).toBe(keys);
    expect(before).toContain('BEGIN NATS USER JWT');
    expect(statSync(authority('keys.json')).mode & 0o077).toBe(0);
    await cluster.startNats({
      config: readFileSync(authority('nats-authority.conf'), 'utf8'),
    });
  });

  it('with a token, when the services run', async () => {
    const registryEnv = Object.fromEntries(
      readFileSync(authority('registry.env'), 'utf8')
        .split('\n')
        .filter((line) => line !== '')
        .map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]),
    ) as Record<string, string>;
    const digest = createHash('sha256').update(adminToken).digest('hex');
    const grants = [{ name: 'admin', role: 'admin', token: digest }];
    await Promise.all([
      service('consensus', { SKEIN_VOTERS: 'consensus-1', SKEIN_CLUSTER_ID: 'join' }),
      service('registry', registryEnv),
      service('gateway', {
        SKEIN_TOKENS: JSON.stringify(grants),
        SKEIN_HTTP_PORT: String(gatewayPort),
      }),
    ]);
    const gossip = { SKEIN_GOSSIP_PORT: String(await freePort()) };
    const ready = agent('h4', gossip);
    await refusedWith('host_not_joined');
    const token = await tokenFor('h4');
    writeFileSync(join(folder, 'h4', 'join-token'), `${token}\n`);
    await ready;
    await upWithin('h4');
    expect(statSync(join(folder, 'h4', 'host.nk')).mode & 0o077).toBe(0);
    expect(await skein('host', 'token', 'list')).toMatch(/h4 +used_up +0 of 1/);
  });

  it('again with only its key', async () => {
    await stopLast();
    rmSync(join(folder, 'h4', 'join-token'));
    await agent('h4', { SKEIN_GOSSIP_PORT: String(await freePort()) });
    await upWithin('h4');
  });

  itAsRoot('after `agent install`, started by its systemd unit', async () => {
    const root = join(folder, 'root');
    const token = await tokenFor('h6');
    const files = ['--creds', authority('join.creds'), '--settings', authority('agent.env')];
    const who = [
      '--host-id',
      'h6',
      '--vtep',
      '127.0.0.1',
      '--nats',
      cluster.natsUrl,
      '--token',
      token,
    ];
    const port = ['--gossip-port', String(await freePort())];
    await skein('agent', 'install', ...who, ...files, ...port, '--no-docker', '--root', root);
    await stopLast();
    await startUnit(root, { SKEIN_UNDERLAY_MTU: '1500' });
    const stateDir = join(root, 'var/lib/skein-agent');
    await waitUntilUp(stateDir, () => undefined);
    expect(JSON.parse(await skein('host', 'show', 'h6', '--json'))).toMatchObject({ state: 'up' });
    expect(await doctorOnWorker(root)).toEqual(['gateway warning', 'agent ok']);
    await stopLast();
    expect(await doctorOnWorker(root)).toEqual(['gateway warning', 'agent broken']);
    const gone = await skein('agent', 'uninstall', '--root', root, '--json');
    const { left } = JSON.parse(gone) as { left: { path: string }[] };
    expect(left.map(({ path }) => path)).toContain('/var/lib/skein-agent/host.nk');
    expect(existsSync(join(root, 'etc/systemd/system/skein-agent.service'))).toBe(false);
  });
});

describe('a machine with the token of `skein join`', () => {
  const host = { host: 'h7', vtep: '127.0.0.7' };
  let managed: { admin: Api; secrets: unknown };

  it('is refused by the gateway of a cluster that was set up by hand', async () => {
    const api = new Api({ url: `http://127.0.0.1:${gatewayPort}`, token: undefined, source: '' });
    const asked = api.post('/v1/enrolments', { ...host, token: await tokenFor('h7') });
    await expect(asked).rejects.toMatchObject({ code: 'joining_disabled' });
  });

  it('finds the gateway, gets what hosts need, and gets nothing once it is revoked', async () => {
    const { secrets, access } = await createCluster(Date.now());
    const manager = { id: 'h1', address: '127.0.0.3' };
    const { certificate, key } = await managerCertificate(secrets, access.ca, manager, Date.now());
    const ports = { ...defaultPorts, gateway: await freePort() };
    const enrolment = { clusterId: 'c1', managers: [manager], ports, ...access };
    const written = (name: string, text: string): string => {
      writeFileSync(join(folder, name), text);
      return join(folder, name);
    };
    const digest = createHash('sha256').update(adminToken).digest('hex');
    await service('gateway', {
      SKEIN_TOKENS: JSON.stringify([{ name: 'admin', role: 'admin', token: digest }]),
      SKEIN_HTTP_ADDRESS: `${manager.address},127.0.0.1`,
      SKEIN_HTTP_PORT: String(ports.gateway),
      SKEIN_TLS_CERT: written('gateway.pem', certificate),
      SKEIN_TLS_KEY: written('gateway.key', key),
      SKEIN_ENROLMENT_FILE: written('enrolment.json', JSON.stringify(enrolment)),
      SKEIN_MANAGER_SECRETS_FILE: written('manager-secrets.json', JSON.stringify(secrets)),
    });
    const url = `https://127.0.0.1:${ports.gateway}`;
    const admin = new Api({ url, token: adminToken, ca: access.ca, source: '' });
    const made = await admin.post('/v1/join-tokens', {});
    expect(made.declares).toBe(true);

    const token = parseClusterToken(made.clusterToken ?? '');
    const contact = await contactCluster(token, host.vtep);
    const enrol = (more = {}) =>
      contact.api.post('/v1/enrolments', { ...host, token: token.joinToken, ...more });
    const { hostsWithoutTunnel, ...answer } = await enrol();
    if (canEncrypt) expect(hostsWithoutTunnel).toBeUndefined();
    expect(answer).toEqual({
      ...enrolment,
      peers: expect.any(Array),
      overlaps: [],
      unprobedPorts: [],
      seenAddress: host.vtep,
    });
    await demandDatagrams(contact, [await freePort()], (probePorts) => enrol({ probePorts }));
    await expect(enrol({ manager: true })).rejects.toMatchObject({ code: 'forbidden' });
    const taken = { ...host, token: token.joinToken, vtep: '127.0.0.2' };
    // Behind NAT a machine may have the address of another host, but beside that host it may not.
    await expect(enrol(taken)).resolves.toMatchObject({ needsTunnel: true });
    const beside = await contactCluster(token, taken.vtep);
    await expect(beside.api.post('/v1/enrolments', taken)).rejects.toMatchObject({
      code: 'host_conflict',
    });
    await admin.delete('/v1/join-tokens/{token}', { token: made.id });
    await expect(enrol()).rejects.toMatchObject({ code: 'join_token_revoked' });
    managed = { admin, secrets };
  });

  it("gets the managers' secrets only after its promotion, and only with its own key", async () => {
    const { admin, secrets } = managed;
    await agent('h8', {
      SKEIN_VTEP: '127.0.0.8',
      SKEIN_GOSSIP_PORT: String(await freePort()),
      SKEIN_JOIN_TOKEN: await tokenFor('h8'),
    });
    await upWithin('h8');
    const own = readFileSync(join(folder, 'h8', 'host.nk'), 'utf8');
    const withToken = (token?: string) => new Api({ ...admin.address, token });
    const fetchWith = (seed: string) => {
      const asked = { host: 'h8', at: Date.now() };
      const signature = signText(seed, secretsRequestText(asked));
      return withToken().post('/v1/managers:secrets', { ...asked, signature });
    };
    const forbidden = { code: 'forbidden' };
    await admin.post('/v1/managers', { managers: [{ id: 'h1', address: '127.0.0.3' }] });
    await expect(fetchWith(own)).rejects.toMatchObject(forbidden);
    const operator = withToken(
      (await admin.post('/v1/tokens', { name: 'o', role: 'operator' })).token,
    );
    const h8 = { host: 'h8' };
    await expect(operator.post('/v1/hosts/{host}:promote', {}, h8)).rejects.toMatchObject(
      forbidden,
    );
    await admin.post('/v1/hosts/{host}:promote', {}, h8);
    expect(await fetchWith(own)).toEqual({ secrets });
    await expect(fetchWith(Buffer.from(createHostKey().seed).toString())).rejects.toMatchObject(
      forbidden,
    );
    await expect(operator.delete('/v1/hosts/{host}', h8)).rejects.toMatchObject(forbidden);
  });
});

/** The findings of `skein doctor` on a host with this root folder, where no gateway answers at the default address. */
async function doctorOnWorker(root: string): Promise<string[]> {
  const nobody = await refusingPort();
  const api = new Api(
    { url: `http://127.0.0.1:${nobody.port}`, token: undefined, source: 'default' },
    1,
  );
  const findings = await examineAll(api, {
    settings: join(root, usualPlaces.settings),
    gateway: join(root, usualPlaces.gateway),
    stateDir: join(root, usualPlaces.stateDir),
  }).finally(() => nobody.close());
  return findings.map(({ check, state }) => `${check} ${state}`);
}

/** Starts a unit that was installed under another root, with its settings there, as systemd does. */
async function startUnit(root: string, more: Record<string, string>): Promise<void> {
  const unit = readFileSync(join(root, 'etc/systemd/system/skein-agent.service'), 'utf8');
  const inRoot = (text: string) =>
    text
      .replaceAll('/etc/skein', join(root, 'etc/skein'))
      .replaceAll('/var/lib', `${root}/var/lib`);
  const valuesOf = (name: string) =>
    [...unit.matchAll(new RegExp(`^${name}=-?(.*)$`, 'gm'))].map(([, value = '']) => inRoot(value));
  const pairs = valuesOf('EnvironmentFile')
    .filter((path) => existsSync(path))
    .flatMap((path) => inRoot(readFileSync(path, 'utf8')).split('\n'));
  const env = Object.fromEntries(
    [...valuesOf('Environment'), ...pairs]
      .filter((line) => line.includes('='))
      .map((line) => line.replace(/='(.*)'$/, '=$1'))
      .map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]),
  );
  const [command = ''] = valuesOf('ExecStart');
  const [program = '', ...args] = command.split(' ');
  await startProgram('unit', [program, ...args], { ...env, ...more });
}

const stopLast = (): Promise<void> => cluster.kill(lastProgram());

async function tokenFor(host: string): Promise<string> {
  // The registry becomes active a moment after it is ready.
  const create = () => skein('host', 'token', 'create', '--host', host, '--json');
  return (JSON.parse(await eventually(create, 60_000)) as { token: string }).token;
}

/** Waits until the last program logs that it was refused with this code. */
const refusedWith = (code: string): Promise<void> =>
  cluster.logged(lastProgram(), `"code":"${code}"`);

async function upWithin(host: string): Promise<void> {
  await eventually(async () => {
    const { hosts } = JSON.parse(await skein('host', 'list', '--json'));
    expect(hosts).toContainEqual(expect.objectContaining({ id: host, state: 'up' }));
  }, 60_000).catch((cause: unknown) =>
    Promise.reject(new Error(cluster.output(lastProgram()), { cause })),
  );
}
