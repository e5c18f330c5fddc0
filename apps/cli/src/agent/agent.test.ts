// Changes of `agent install` and `uninstall` to a root folder: installation, repetition, and complete removal.

import { rootCertificates } from 'node:tls';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createAuthorityKeys, userCredentials } from '@skein/authority';
import { Output } from '@skein/cli-output';
import { resolverAddress } from '@skein/names';
import { install, uninstall, type InstallOptions } from './agent';

const home = new URL('../../../..', import.meta.url).pathname.replace(/\/$/, '');
const token = 'skein-join-4kz0w1qd-C7v-az1qqyWsepmPKnFnfIzXY6Xxy-dOqIZY_BtkGuo';

const creds = await userCredentials(createAuthorityKeys(), 'join');

let folder: string;
let root: string;
let output: string;
const write = process.stdout.write.bind(process.stdout);

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skein-install-'));
  root = join(folder, 'root');
  mkdirSync(root);
  writeFileSync(join(folder, 'join.creds'), creds);
  writeFileSync(join(folder, 'ca.pem'), rootCertificates[0] ?? '');
  writeFileSync(
    join(folder, 'agent.env'),
    "SKEIN_GOSSIP_KEYS='a2V5'\nSKEIN_JOIN_TOKEN=skein-join-x-y\nSKEIN_VTEP=192.0.2.99\n",
  );
  output = '';
  process.stdout.write = ((text: string) => (output += text) !== '') as typeof process.stdout.write;
});

afterEach(() => {
  process.stdout.write = write;
  rmSync(folder, { recursive: true, force: true });
});

async function installed(more: Partial<InstallOptions> = {}) {
  output = '';
  await install(new Output(true), {
    dryRun: false,
    root,
    start: true,
    docker: true,
    replace: false,
    hostId: 'h4',
    vtep: '192.0.2.4',
    nats: 'nats://n1:4222,nats://n2:4222',
    token,
    creds: join(folder, 'join.creds'),
    ca: join(folder, 'ca.pem'),
    settings: join(folder, 'agent.env'),
    label: { zone: 'a' },
    ...more,
  });
  return JSON.parse(output) as { steps: { path: string; action: string }[]; commands: string[] };
}

function uninstalled(more: { dryRun?: boolean; purge?: boolean } = {}) {
  output = '';
  uninstall(new Output(true), { dryRun: false, purge: false, root, ...more });
  return JSON.parse(output) as { removed: string[]; left: { path: string; reason: string }[] };
}

const everything = (): string[] =>
  readdirSync(root, { recursive: true, withFileTypes: true })
    .filter((entry) => !entry.isDirectory())
    .map((entry) => join(entry.parentPath, entry.name).slice(root.length))
    .sort();
const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const actions = ({ steps }: Awaited<ReturnType<typeof installed>>) =>
  steps.map(({ action }) => action);

describe('agent install', () => {
  it('writes settings, credential, token and an enabled unit that starts before the engine', async () => {
    const { commands } = await installed();
    expect(everything()).toEqual([
      '/etc/skein/agent-installed.json',
      '/etc/skein/agent.env',
      '/etc/skein/ca.pem',
      '/etc/skein/join.creds',
      '/etc/systemd/system/docker.service.d/skein.conf',
      '/etc/systemd/system/multi-user.target.wants/skein-agent.service',
      '/etc/systemd/system/podman-restart.service.d/skein.conf',
      '/etc/systemd/system/skein-agent.service',
      '/etc/systemd/system/skein-plugin-proxy.service',
      '/var/lib/skein-agent/join-token',
    ]);
    const unit = read('/etc/systemd/system/skein-agent.service');
    expect(unit).toMatch(/^Before=docker\.service$/m);
    expect(unit).toContain(`ExecStart=${process.execPath} `);
    expect(unit).toContain(`${home}/dist/host-agent.js`);
    expect(unit).not.toContain('/opt/skein');
    expect(
      readlinkSync(join(root, '/etc/systemd/system/multi-user.target.wants/skein-agent.service')),
    ).toBe('/etc/systemd/system/skein-agent.service');
    expect(read('/var/lib/skein-agent/join-token')).toBe(`${token}\n`);
    for (const path of ['agent.env', 'join.creds']) {
      expect(statSync(join(root, '/etc/skein', path)).mode & 0o777).toBe(0o600);
    }
    expect(statSync(join(root, '/var/lib/skein-agent')).mode & 0o777).toBe(0o700);
    // Nothing is started for another root folder.
    expect(commands).toEqual([]);
  });

  it('writes the agent’s own settings before those of the authority, without a token', async () => {
    await installed();
    expect(read('/etc/skein/agent.env').split('\n')).toEqual([
      'SKEIN_HOST_ID=h4',
      'SKEIN_HOST_NAME=h4',
      'SKEIN_VTEP=192.0.2.4',
      'SKEIN_NATS_URL=nats://n1:4222,nats://n2:4222',
      'SKEIN_NATS_CA=/etc/skein/ca.pem',
      'SKEIN_STATE_DIR=/var/lib/skein-agent',
      'SKEIN_HOST_LABELS=zone=a',
      'SKEIN_DOCKER_SOCKET=/run/docker.sock',
      'SKEIN_PLUGIN_SOCKET=/run/docker/plugins/skein.sock',
      'SKEIN_HOST_RESOLVER=true',
      "SKEIN_GOSSIP_KEYS='a2V5'",
      '',
    ]);
    await installed({ docker: false, gossipPort: 7_948 });
    expect(read('/etc/skein/agent.env')).toContain('SKEIN_GOSSIP_PORT=7948');
    expect(read('/etc/skein/agent.env')).not.toMatch(/DOCKER|PLUGIN|RESOLVER/);
  });

  it.each([
    ['join.creds', 'password\n', 'contains no NATS credentials'],
    ['ca.pem', '<html>404</html>', 'contains no certificate'],
    ['agent.env', 'SKEIN_GOSSIP_KEYS: a2V5\n', 'has no setting of the form NAME=value in line 1'],
  ])('installs nothing if %s is invalid', async (name, content, reason) => {
    writeFileSync(join(folder, name), content);
    await expect(installed()).rejects.toThrow(`${name}' ${reason}`);
    expect(everything()).toEqual([]);
  });

  it('keeps settings that were written for a shell', async () => {
    writeFileSync(
      join(folder, 'agent.env'),
      '  export SKEIN_GOSSIP_KEYS=a2V5\nOTEL_SERVICE_NAME=a\n',
    );
    await installed();
    expect(read('/etc/skein/agent.env')).toMatch(
      /\nSKEIN_GOSSIP_KEYS=a2V5\nOTEL_SERVICE_NAME=a\n$/,
    );
  });

  it('writes only files that differ when repeated', async () => {
    expect(new Set(actions(await installed()))).toEqual(new Set(['write']));
    expect(new Set(actions(await installed()))).toEqual(new Set(['keep']));
    const again = await installed({ vtep: '192.0.2.5' });
    expect(again.steps.filter(({ action }) => action !== 'keep')).toEqual([
      { path: '/etc/skein/agent.env', action: 'replace' },
    ]);
  });

  it('changes nothing with --dry-run', async () => {
    expect(new Set(actions(await installed({ dryRun: true })))).toEqual(new Set(['write']));
    expect(everything()).toEqual([]);
  });

  it('replaces files of others only with --replace', async () => {
    mkdirSync(join(root, 'etc/skein'), { recursive: true });
    writeFileSync(join(root, 'etc/skein/agent.env'), 'SKEIN_HOST_ID=by-hand\n');
    await expect(installed()).rejects.toThrow(expect.objectContaining({ code: 'file_differs' }));
    expect(everything()).toEqual(['/etc/skein/agent.env']);
    await installed({ replace: true });
    expect(read('/etc/skein/agent.env')).toContain('SKEIN_HOST_ID=h4');
  });

  it('uses the unit of the Debian package, and removes an earlier one that would replace it', async () => {
    await installed();
    mkdirSync(join(root, 'lib/systemd/system'), { recursive: true });
    writeFileSync(join(root, 'lib/systemd/system/skein-agent.service'), '[Unit]\n');
    const { steps } = await installed();
    expect(steps.filter(({ action }) => action !== 'keep')).toEqual([
      { path: '/etc/systemd/system/skein-agent.service', action: 'remove' },
      { path: '/etc/systemd/system/multi-user.target.wants/skein-agent.service', action: 'remove' },
      { path: '/etc/systemd/system/docker.service.d/skein.conf', action: 'remove' },
      { path: '/etc/systemd/system/podman-restart.service.d/skein.conf', action: 'remove' },
      { path: '/etc/systemd/system/skein-plugin-proxy.service', action: 'remove' },
    ]);
    expect(everything().filter((path) => path.includes('systemd'))).toEqual([
      '/lib/systemd/system/skein-agent.service',
    ]);
    expect(new Set(actions(await installed()))).toEqual(new Set(['keep']));
  });

  it.each([
    ['host-id', { hostId: 'a b' }],
    ['vtep', { vtep: 'nowhere' }],
    ['nats', { nats: 'n1' }],
    ['gossip-port', { gossipPort: 70_000 }],
    ['token', { token: 'secret' }],
    ['creds', { creds: '/no/such/file' }],
    ['SKEIN_HOST_LABELS', { label: { zone: "a'b" } }],
  ])('reports an invalid %s', async (field, wrong) => {
    await expect(installed(wrong)).rejects.toThrow(
      expect.objectContaining({ code: 'invalid_request', field }),
    );
    expect(everything()).toEqual([]);
  });
});

describe('agent uninstall', () => {
  it('removes exactly what was installed', async () => {
    await installed();
    const { removed, left } = uninstalled();
    expect(removed).toHaveLength(10);
    expect(left).toEqual([]);
    expect(everything()).toEqual([]);
    expect(existsSync(join(root, 'etc/skein'))).toBe(false);
    expect(lstatSync(join(root, 'etc/systemd/system')).isDirectory()).toBe(true);
  });

  it('keeps and lists changed files, the host’s identity, and namespaces that containers use', async () => {
    await installed();
    writeFileSync(join(root, '/etc/skein/agent.env'), 'SKEIN_HOST_ID=changed\n');
    writeFileSync(join(root, '/var/lib/skein-agent/host.nk'), 'key');
    mkdirSync(join(root, 'run/netns'), { recursive: true });
    writeFileSync(join(root, 'run/netns/skein-4096'), '');
    writeFileSync(join(root, 'run/netns/other'), '');
    const dry = uninstalled({ dryRun: true });
    expect(existsSync(join(root, '/etc/skein/ca.pem'))).toBe(true);
    const { left } = uninstalled();
    expect(left).toEqual(dry.left);
    expect(left.map(({ path }) => path)).toEqual([
      '/etc/skein/agent.env',
      '/var/lib/skein-agent/host.nk',
      '/run/netns/skein-4096',
    ]);
    expect(everything()).toEqual([
      '/etc/skein/agent.env',
      '/run/netns/other',
      '/run/netns/skein-4096',
      '/var/lib/skein-agent/host.nk',
    ]);
  });

  it('deletes the identity with --purge', async () => {
    await installed();
    writeFileSync(join(root, '/var/lib/skein-agent/host.nk'), 'key');
    expect(uninstalled({ purge: true }).removed).toContain('/var/lib/skein-agent');
    expect(everything()).toEqual([]);
  });

  it('fails if nothing was installed', () => {
    expect(() => uninstalled()).toThrow(expect.objectContaining({ code: 'agent_not_installed' }));
  });
});

describe('the guide', () => {
  it('contains the address of the resolvers', () => {
    expect(readFileSync(join(home, 'docs/guides/cni.md'), 'utf8')).toContain(resolverAddress);
  });
});
