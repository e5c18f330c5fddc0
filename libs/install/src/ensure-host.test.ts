import { afterEach, beforeAll, beforeEach, describe, expect, it } from '@jest/globals';
import { X509Certificate } from 'node:crypto';
import { appendFileSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { FakeMachine } from '../test/fake-machine';
import { createCluster } from './cluster-keys';
import { managerCertificate } from './manager-certificate';
import { ensureHost, readSetup, writeHost } from './ensure-host';
import { certifiedAs, defaultPorts } from './host-description';
import type { HostSetup } from './host-files';
import { matchRole, type ManagerNeeds } from './match-role';
import { unitsOf } from './units';

const nowMs = 1_800_000_000_000;
const h1 = { id: 'h1', address: '192.0.2.1' };
const h2 = { id: 'h2', address: '2001:db8::2' };
let cluster: Awaited<ReturnType<typeof createCluster>>;
let manager: HostSetup;
let worker: HostSetup;
let machine: FakeMachine;

beforeAll(async () => {
  cluster = await createCluster(nowMs);
  const { secrets, access } = cluster;
  const certificate = await managerCertificate(secrets, access.ca, h1, nowMs);
  const host = { format: 1, hostId: 'h1', address: h1.address, clusterId: 'c1' } as const;
  worker = { host: { ...host, role: 'worker', managers: [h1], ports: defaultPorts }, access };
  manager = {
    host: { ...worker.host, role: 'manager', voters: ['h1'] },
    access,
    manager: { secrets, certificate },
  };
});
beforeEach(() => void (machine = new FakeMachine()));
afterEach(() => machine.delete());

const pathOf = (name: string): string => join(machine.root, 'etc/skein', name);
const names = (): string[] => readdirSync(pathOf(''));
const allText = (): string => names().reduce((all, name) => all + readFileSync(pathOf(name)), '');
/** The restarts and reloads on the way from one set-up to the other. */
async function disturbed(from: HostSetup, to: HostSetup): Promise<string[]> {
  for (const setup of [from, to]) await ensureHost(setup, machine);
  return machine.steps.filter((step) => step.startsWith('try-'));
}

describe('the files of a host', () => {
  it('give managers and workers the key that encrypts gossip', () => {
    for (const setup of [manager, worker]) {
      writeHost(setup, machine);
      expect(readFileSync(pathOf('agent.env'), 'utf8')).toMatch(
        /^SKEIN_GOSSIP_KEYS='?[\w+/]{43}=/m,
      );
    }
  });

  it('give a manager behind NAT its public address, and its own NATS server at the private one', async () => {
    const managers = [{ id: 'h1', address: '203.0.113.1' }, h2];
    const host = { ...manager.host, managers, isBehindNat: true, isWide: true } as const;
    writeHost({ ...manager, host }, machine);
    expect(allText()).toContain('SKEIN_PUBLIC_ADDRESS=203.0.113.1');
    expect(allText()).toContain('SKEIN_ELECTION_TICKS=40');
    expect(allText()).toContain('SKEIN_REST_MS=450');
    expect(allText()).not.toContain('nats://203.0.113.1');
    const { secrets, access } = cluster;
    const { certificate } = await managerCertificate(secrets, access.ca, certifiedAs(host), nowMs);
    expect(new X509Certificate(certificate).subjectAltName).toMatch(/192\.0\.2\.1.*203\.0\.113\.1/);
  });

  it("give ipam and joining hosts the cluster's first pool, and keep the operator's pools", () => {
    writeHost(manager, machine);
    // Keys are random text, which may contain any short word.
    expect(allText()).not.toMatch(/^SKEIN_\w*POOL/m);
    appendFileSync(join(machine.root, 'etc/skein/ipam.env'), 'SKEIN_IPAM_POOLS=172.20.0.0/16:24\n');
    writeHost({ ...manager, host: { ...manager.host, firstPool: '10.84.0.0/14:24' } }, machine);
    expect(allText()).toContain('SKEIN_IPAM_FIRST_POOL=10.84.0.0/14:24');
    expect(allText()).toContain('SKEIN_IPAM_POOLS=172.20.0.0/16:24');
    const enrolment = readFileSync(join(machine.root, 'etc/skein/enrolment.json'), 'utf8');
    expect(JSON.parse(enrolment)).toMatchObject({ firstPool: '10.84.0.0/14:24' });
  });

  it('let only a worker that has joined from behind NAT ask for its public address', () => {
    writeHost(worker, machine);
    expect(allText()).not.toContain('SKEIN_PUBLIC_ADDRESS');
    writeHost({ ...worker, host: { ...worker.host, hostId: 'h3', isBehindNat: true } }, machine);
    expect(allText()).toContain('SKEIN_PUBLIC_ADDRESS=auto');
  });

  it.each([
    ['a single manager', { managers: [h1] }, ['ping_interval: "2500ms"', 'ping_max: 3']],
    [
      'a current server',
      { managers: [h1, h2], hasRoutePings: true },
      [
        'ping_interval: "2500ms"',
        'ping_max: 3',
        '  ping_interval: "1s"',
        '  ping_max: 3',
        '  pool_size: -1',
      ],
    ],
    ['a server with one limit', { managers: [h1, h2] }, ['ping_interval: "1s"', 'ping_max: 3']],
  ])('let NATS wait for a stalled client, but not for a lost route, on %s', (_, more, lines) => {
    writeHost({ ...manager, host: { ...manager.host, ...more } as HostSetup['host'] }, machine);
    expect(readFileSync(pathOf('nats.conf'), 'utf8').match(/^ *(ping_|pool_size).*/gm)).toEqual(
      lines,
    );
  });

  it('are read back as they were written, and a second run changes nothing', () => {
    for (const setup of [worker, manager]) {
      writeHost(setup, machine);
      expect(readSetup(machine.root)).toEqual(setup);
      machine.steps.length = 0;
      writeHost(setup, machine);
      expect(machine.steps.filter((step) => !step.startsWith('chmod'))).toEqual([]);
    }
  });

  it('are for root only, and contain no root key', () => {
    writeHost(manager, machine);
    expect(names().filter((name) => statSync(pathOf(name)).mode & 0o077)).toEqual(['ca.pem']);
    expect(statSync(pathOf('')).mode & 0o777).toBe(0o755);
    expect(allText()).not.toContain(cluster.rootKeys.operator);
    expect(allText()).not.toContain(cluster.rootKeys.certificates.key.split('\n')[2]);
  });

  it('keep no secret of a manager on a worker', () => {
    writeHost(manager, machine);
    writeHost(worker, machine);
    const { adminToken, account, hosts, users } = cluster.secrets.keys;
    for (const secret of [
      adminToken,
      account,
      hosts,
      users.gateway,
      'PRIVATE KEY',
      'skein-join-',
    ]) {
      expect(allText()).not.toContain(secret);
    }
    expect(names()).toEqual(['agent.env', 'ca.pem', 'host.json', 'join.creds']);
  });

  it('keep what an operator has added', () => {
    writeHost(worker, machine);
    const added = "# rack 4\nSKEIN_HOST_LABELS='zone=a'\n";
    appendFileSync(pathOf('agent.env'), added);
    writeHost(manager, machine);
    expect(readFileSync(pathOf('agent.env'), 'utf8').endsWith(added)).toBe(true);
  });

  it('give a manager a certificate with its chain up to the root', () => {
    const blocks = manager.manager?.certificate.certificate.split(/(?<=END CERTIFICATE-----\n)/);
    const [own, issuer, ca] = (blocks ?? []).map((block) => new X509Certificate(block));
    expect([own!.verify(issuer!.publicKey), issuer!.verify(ca!.publicKey)]).toEqual([true, true]);
    expect(blocks?.[2]).toBe(cluster.access.ca);
  });
});

describe('the units of a host', () => {
  it('are not restarted for another manager', async () => {
    expect(
      await disturbed(manager, { ...manager, host: { ...manager.host, managers: [h1, h2] } }),
    ).toEqual([
      'try-reload-or-restart skein@nats.service',
      'try-reload-or-restart skein@gateway.service',
    ]);
  });

  it('keep the agent running when a worker becomes a manager', async () => {
    expect((await disturbed(worker, manager)).join()).not.toContain('skein-agent');
  });

  it('include no consensus with an external etcd', () => {
    const host = { ...manager.host, store: 'etcd://192.0.2.9:2379' };
    expect(unitsOf(host)).not.toContain('skein@consensus.service');
  });
});

describe('the role of a host', () => {
  const entry = (state: 'joining' | 'left') => [
    { ...h1, state, publicKey: 'U1' },
    { ...h2, state: 'active' as const },
  ];
  const needs: ManagerNeeds = {
    homeFolder: () => join(import.meta.dirname, '../../..'),
    findLinks: () => [],
    findNatsServer: () => undefined,
    findRoutePings: async () => true,
    demandManagerPrograms: () => undefined,
    demandFreePorts: () => undefined,
    fetchSecrets: async () => cluster.secrets,
    fetchAccess: async () => ({ access: cluster.access, generation: 0 }),
    untilReady: async () => undefined,
  };
  const log = '/var/lib/private/skein-consensus/log';

  it('becomes manager without the data of an earlier time, and worker again', async () => {
    writeHost(worker, machine);
    machine.put({ path: log, mode: 0o600, text: '' });
    await matchRole({ managers: entry('joining') }, needs, machine);
    expect([machine.running.has('skein@nats.service'), machine.has(log)]).toEqual([true, false]);
    machine.put({ path: log, mode: 0o600, text: '' });
    await matchRole({ managers: entry('left') }, needs, machine);
    expect([machine.running.has('skein@nats.service'), machine.has(log)]).toEqual([false, false]);
    expect(allText()).not.toContain('PRIVATE KEY');
  });

  it('stays as it is until the agent has got a list', async () => {
    writeHost(worker, machine);
    await matchRole({ managers: [] }, needs, machine);
    expect(readSetup(machine.root)).toEqual(worker);
  });

  it("keeps the address that an operator has given a worker's agent", async () => {
    writeHost(worker, machine);
    appendFileSync(pathOf('agent.env'), 'SKEIN_VTEP=192.0.2.99\n');
    await machine.systemctl('start', 'skein-agent.service');
    await matchRole({ managers: [{ ...h2, state: 'active' }] }, needs, machine);
    expect(allText()).toContain('"address": "192.0.2.99"');
    expect(allText()).not.toContain(h1.address);
    expect(machine.steps.join()).not.toContain('try-restart');
  });

  it('stays worker if no manager gives its secrets', async () => {
    writeHost(worker, machine);
    const refusing = { ...needs, fetchSecrets: () => Promise.reject(new Error('refused')) };
    await expect(matchRole({ managers: entry('joining') }, refusing, machine)).rejects.toThrow(
      'refused',
    );
    expect(readSetup(machine.root)).toEqual(worker);
  });
});
