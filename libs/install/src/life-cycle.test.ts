// P11: each step of each command fails or is killed in turn, and the next run must finish or undo it. The seed chooses how each step ends,
// and what happens to the machine before the next run. For another seed, set SKEIN_SEED.

import { createHash, createPrivateKey, X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { afterEach, beforeAll, expect, it, jest } from '@jest/globals';
import * as authority from '@skein/authority';
import type { Layout, ManagerEntry, Rollout } from '@skein/contracts';
import type { SkeinError } from '@skein/errors';
import type { FakeMachine } from '../test/fake-machine';
import type { ManagerSecrets } from './cluster-keys';
import type { HostSetup } from './host-files';
import type { HostNeeds } from './life-cycle';
import type { ManagerNeeds } from './match-role';

// Signing would take half of the time. All machines here have the same keys, so each result is computed once.
const signed = new Map<string, unknown>();
const once = (name: string, compute: () => unknown): unknown =>
  signed.get(name) ?? signed.set(name, compute()).get(name);
jest.unstable_mockModule('@skein/authority', () => ({
  ...authority,
  userCredentials: (...given: Parameters<typeof authority.userCredentials>) =>
    once(given[1], () => authority.userCredentials(...given)),
  createServerCertificate: (...given: Parameters<typeof authority.createServerCertificate>) =>
    once(new Date(given[1].nowMs).toDateString(), () =>
      authority.createServerCertificate(...given),
    ),
  hostSigningOf: (...given: Parameters<typeof authority.hostSigningOf>) =>
    once('account', () => authority.hostSigningOf(...given)),
}));
const fake = await import('../test/fake-machine');
const { joinTokenPath, packagedUnitPath } = await import('./agent-files');
const { createCluster } = await import('./cluster-keys');
const { readSetup, refreshHost, writeHost } = await import('./ensure-host');
const { defaultPorts } = await import('./host-description');
const { leaveHost, NotUpYet, removeUnfinished, setUpHost } = await import('./life-cycle');
const { managerCertificate } = await import('./manager-certificate');
const { matchRole } = await import('./match-role');
const { withNewAdminToken, withStages } = await import('./rotation');
const { unitsOf } = await import('./units');

const seed = process.env['SKEIN_SEED'] ?? '1';
const dayMs = 86_400_000;
const h1 = { id: 'h1', address: '192.0.2.1' };
const h2 = { id: 'h2', address: '192.0.2.2' };
const homeFolder = (): string => join(import.meta.dirname, '../../..');

/** No command may change them. */
const operatorFiles = {
  '/var/lib/skein-backups/2027-01-01T0300Z.skein-backup': 'scheduled',
  '/var/lib/skein-backups/mine': 'copied',
  '/etc/skein/store.key': 'key',
  '/etc/skein/ipam.env': 'SKEIN_IPAM_POOLS=172.20.0.0/16:24\n',
};

let cluster: Awaited<ReturnType<typeof createCluster>>;
let newSecrets: ManagerSecrets;
let planned: ManagerSecrets;
let worker: HostSetup;
let manager: HostSetup;
let expiring: HostSetup;
const machines: FakeMachine[] = [];

beforeAll(async () => {
  const nowMs = Date.now();
  cluster = await createCluster(nowMs - 400 * dayMs);
  const { secrets, access } = cluster;
  newSecrets = withNewAdminToken(secrets, nowMs);
  planned = await withStages(secrets, access, nowMs);
  const host = {
    format: 1,
    hostId: 'h1',
    address: h1.address,
    role: 'worker',
    clusterId: 'c1',
  } as const;
  worker = { host: { ...host, managers: [h2], ports: defaultPorts }, access };
  const managerSince = async (atMs: number): Promise<HostSetup> => ({
    host: { ...worker.host, role: 'manager', managers: [h1, h2], isVoter: true },
    access,
    manager: { secrets, certificate: await managerCertificate(secrets, access.ca, h1, atMs) },
  });
  manager = await managerSince(nowMs);
  expiring = await managerSince(nowMs - 350 * dayMs);
});
afterEach(() => machines.splice(0).forEach((machine) => machine.delete()));

function newMachine(files: Record<string, string>): FakeMachine {
  const machine = new fake.FakeMachine();
  machines.push(machine);
  for (const [path, text] of Object.entries(files)) machine.put({ path, mode: 0o600, text });
  return machine;
}

const needsOf = (machine: FakeMachine): HostNeeds => ({
  steps: { run: (_, work) => work, warn: () => undefined },
  homeFolder,
  findNatsServer: () => undefined,
  cleanUp: () => machine.step('clean up', () => []),
  tellCluster: async () => machine.step('tell the cluster', () => undefined),
  bringUp: (_, start) => start().then(() => machine.step('wait for the host', () => undefined)),
});

type Run = (machine: FakeMachine) => Promise<unknown>;

/** `init` or `join`. */
const setUp =
  (fresh: () => HostSetup): Run =>
  async (machine) => {
    await removeUnfinished(needsOf(machine), machine);
    const existing = readSetup(machine.root);
    const given = fresh().manager === undefined ? { joinToken: 'token' } : {};
    await setUpHost(existing ?? fresh(), given, needsOf(machine), machine);
  };

const leave: Run = async (machine) => {
  await removeUnfinished(needsOf(machine), machine);
  const setup = readSetup(machine.root);
  if (setup !== undefined) await leaveHost(setup, false, needsOf(machine), machine);
};

const link = { device: 'eth0', mac: '02:00:00:00:00:01', address: h1.address };
const newAddress = '192.0.2.99';

/** `state`: of this host in the list of managers. */
const upkeep =
  (
    state?: ManagerEntry['state'],
    secrets = () => cluster.secrets,
    layout?: Layout,
    others: ManagerEntry[] = [{ ...h2, state: 'active' }],
  ): Run =>
  (machine) => {
    const { generation = 0, access = cluster.access } = secrets().upcoming?.[0] ?? {};
    const rollout: Rollout = { generation, waiting: [], isFinished: false };
    const needs: ManagerNeeds = {
      homeFolder,
      findLinks: () => [{ ...link, address: newAddress }],
      findNatsServer: () => undefined,
      findRoutePings: async () => false,
      demandManagerPrograms: () => undefined,
      demandFreePorts: () => expect([...machine.running.keys()]).toEqual(['skein-agent.service']),
      fetchSecrets: async () => secrets(),
      fetchAccess: async () => ({ access, generation }),
      untilReady: async () => machine.step('wait for the gateway', () => undefined),
    };
    const own = state === undefined ? [] : [{ ...h1, state, publicKey: 'U1', layout }];
    return matchRole({ managers: [...own, ...others], rollout }, needs, machine);
  };

const rotate: Run = (machine) =>
  refreshHost({ ...manager, manager: { ...manager.manager!, secrets: newSecrets } }, machine);

const combined = (): HostSetup => ({
  ...manager,
  host: {
    ...worker.host,
    role: 'manager',
    managers: [h1, h2],
    layout: 'combined',
    isConsensusApart: true,
    isVoter: true,
  },
});
const only = (layout: Layout) => (): HostSetup => ({
  ...manager,
  host: { ...worker.host, role: 'manager', managers: [h1], layout, voters: ['h1'] },
});
const runs = (unit: string) => (_: HostSetup, machine: FakeMachine) =>
  expect([...machine.running.keys()]).toContain(`skein@${unit}.service`);

interface Command {
  readonly from?: () => HostSetup;
  readonly run: Run;
  /** Default: the same again. */
  readonly next?: Run;
  readonly ends: 'manager' | 'worker' | 'unused';
  readonly check?: (setup: HostSetup, machine: FakeMachine) => void;
  /** It installs its units itself. */
  readonly isFromNpm?: true;
}

const commands: Record<string, Command> = {
  init: {
    run: setUp(() => manager),
    ends: 'manager',
    check: (_, machine) => expect(machine.has('/etc/skein/root-keys.json')).toBe(false),
  },
  join: { run: setUp(() => worker), ends: 'worker', isFromNpm: true },
  'init, and then leave': { run: setUp(() => manager), next: leave, ends: 'unused' },
  'join, and then leave': { run: setUp(() => worker), next: leave, ends: 'unused' },
  promote: { from: () => worker, run: upkeep('joining'), ends: 'manager' },
  'promote of a reinstalled manager': {
    from: () => worker,
    run: upkeep('active'),
    ends: 'manager',
  },
  demote: { from: () => manager, run: upkeep('left'), ends: 'worker' },
  'leave of a worker': { from: () => worker, run: leave, ends: 'unused', isFromNpm: true },
  'leave of a manager': { from: () => manager, run: leave, ends: 'unused' },
  'promote in a combined cluster': {
    from: () => worker,
    run: upkeep('joining', undefined, 'combined'),
    ends: 'manager',
    check: runs('services'),
  },
  'demote of a combined manager': { from: combined, run: upkeep('left'), ends: 'worker' },
  'leave of a combined manager': { from: only('combined'), run: leave, ends: 'unused' },
  'a change of the only manager to the combined layout': {
    from: only('separate'),
    run: upkeep('active', undefined, 'combined', []),
    ends: 'manager',
    check: runs('manager'),
  },
  'a change of the only manager to the separate layout': {
    from: only('combined'),
    run: upkeep('active', undefined, 'separate', []),
    ends: 'manager',
    check: runs('ipam'),
  },
  'the start of the promotion of a second manager': {
    from: only('combined'),
    run: upkeep('active', undefined, 'combined', [{ ...h2, state: 'joining' }]),
    ends: 'manager',
    check: runs('consensus'),
  },
  'a stage of new secrets on a combined manager': {
    from: combined,
    run: upkeep('active', () => planned),
    ends: 'manager',
    check: runs('services'),
  },
  'a new address of a worker': {
    from: () => ({ ...worker, host: { ...worker.host, link } }),
    run: upkeep(),
    ends: 'worker',
    check: ({ host }) => expect(host.address).toBe(newAddress),
  },
  renewal: {
    from: () => expiring,
    run: upkeep('active'),
    ends: 'manager',
    check: ({ manager: own }) => {
      const certificate = new X509Certificate(own!.certificate.certificate);
      expect(Date.parse(certificate.validTo)).toBeGreaterThan(Date.now() + 365 * dayMs);
      expect(certificate.checkPrivateKey(createPrivateKey(own!.certificate.key))).toBe(true);
    },
  },
  rotation: { from: () => manager, run: rotate, next: upkeep('active'), ends: 'manager' },
  'rotation by another manager': {
    from: () => manager,
    run: upkeep('active', () => newSecrets),
    ends: 'manager',
    check: (setup) => expect(setup.manager?.secrets).toEqual(newSecrets),
  },
  'a stage of new secrets on a manager': {
    from: () => manager,
    run: upkeep('active', () => planned),
    ends: 'manager',
    check: ({ access }) => expect(access).toEqual(planned.upcoming?.[0]?.access),
  },
  'a stage of new secrets on a worker': {
    from: () => worker,
    run: upkeep(undefined, () => planned),
    ends: 'worker',
    check: ({ access }) => expect(access).toEqual(planned.upcoming?.[0]?.access),
  },
};

function demandEnd(
  { ends, check }: Command,
  machine: FakeMachine,
  bare: Record<string, string>,
): void {
  const files = machine.files();
  expect(machine.hasRunServiceTwice).toBe(false);
  if (ends === 'unused') return expect([files, machine.running.size]).toEqual([bare, 0]);
  const setup = readSetup(machine.root)!;
  expect(setup.host.role).toBe(ends);
  expect([...machine.running.keys()].sort()).toEqual(unitsOf(setup.host).sort());
  expect(machine.outdated()).toEqual([]);
  for (const [path, text] of Object.entries(bare)) expect(files[path]).toContain(text);
  const added = Object.keys(files).filter((path) => files[path] !== bare[path]);
  expect(added.filter((path) => /^\/run|unfinished/.test(path) || path === joinTokenPath)).toEqual(
    [],
  );
  const ofWorker = /^\/etc\/systemd|\/(agent\.env|ca\.pem|host\.json|join\.creds|host\.nk)$/;
  if (ends === 'worker') expect(added.filter((path) => !ofWorker.test(path))).toEqual([]);
  writeHost(setup, machine);
  expect(machine.files()).toEqual(files);
  check?.(setup, machine);
}

const endings = [
  ['fails', undefined],
  ['fails late', undefined],
  ['is killed', undefined],
  ['is killed', 'crashUnits'],
  ['is killed', 'reboot'],
] as const;

it.each(Object.entries(commands))(
  `%s: the next run finishes or undoes each step that fails (seed ${seed})`,
  async (name, command) => {
    const { from, run, next = run, isFromNpm } = command;
    const bare = { ...operatorFiles, ...(!isFromNpm && { [packagedUnitPath]: 'unit' }) };
    const first = newMachine(bare);
    if (from !== undefined) await setUpHost(from(), {}, needsOf(first), first);
    const whole = first.clone();
    machines.push(whole);
    await run(whole);
    expect(whole.steps.length).toBeGreaterThan(5);
    for (const [at, step] of whole.steps.entries()) {
      const drawn = createHash('sha256').update(`${seed} ${name} ${at}`).digest().readUInt32BE();
      const [kind, event] = endings[drawn % endings.length]!;
      const machine = first.clone();
      machines.push(machine);
      try {
        machine.fault = { at, kind };
        const error = await run(machine).then(
          () => undefined,
          (thrown: SkeinError) => thrown,
        );
        machine.fault = undefined;
        // What it has reported must be true.
        if (error === undefined && next === run) demandEnd(command, machine, bare);
        if (String(error?.facts?.['hint']).includes('were undone'))
          demandEnd({ ...command, ends: 'unused' }, machine, bare);
        const made = machine.steps.length;
        const wasCurrent = [...machine.running.keys()].filter(
          (unit) => !machine.outdated().includes(unit),
        );
        if (event !== undefined) machine[event]();
        await next(machine);
        demandEnd(command, machine, bare);
        const restartsIn = (steps: string[]) =>
          steps.filter((each) => each.startsWith('try-restart')).map((each) => each.split(' ')[1]!);
        const twice = restartsIn(machine.steps.slice(made)).filter(
          (unit) =>
            wasCurrent.includes(unit) && restartsIn(machine.steps.slice(0, made)).includes(unit),
        );
        expect(twice).toEqual([]);
      } catch (thrown) {
        (thrown as Error).stack =
          `'${step}' ${kind}, then ${event ?? 'nothing'}\n${(thrown as Error).stack}`;
        throw thrown;
      }
    }
  },
);

it("a manager's agent restarts only when the services of the manager answer again", async () => {
  const machine = newMachine({ [packagedUnitPath]: 'unit' });
  await setUpHost(manager, {}, needsOf(machine), machine);
  await upkeep('active', () => planned)(machine);
  expect(machine.steps.filter((step) => /^(try-restart|wait)/.test(step)).slice(-3)).toEqual([
    'try-restart skein@gateway.service',
    'wait for the gateway',
    'try-restart skein-agent.service',
  ]);
});

it('a host that is only late is not undone', async () => {
  const machine = newMachine({});
  const late = new NotUpYet('unavailable', 'late');
  const bringUp: HostNeeds['bringUp'] = (_, start) => start().then(() => Promise.reject(late));
  await expect(setUpHost(worker, {}, { ...needsOf(machine), bringUp }, machine)).rejects.toBe(late);
  expect(readSetup(machine.root)).toEqual(worker);
});

it.each(['root-keys.json', 'ca.pem', 'gateway.key'])(
  "init does not replace an operator's %s",
  async (name) => {
    const files = { [`/etc/skein/${name}`]: 'mine' };
    const machine = newMachine(files);
    await expect(setUp(() => manager)(machine)).rejects.toThrow(name);
    expect(machine.files()).toEqual(files);
  },
);

it('a worker keeps the client.env that an operator has put there', async () => {
  const files = { '/etc/skein/client.env': 'SKEIN_TOKEN=mine\n' };
  const machine = newMachine(files);
  await setUp(() => worker)(machine);
  await leave(machine);
  expect(machine.files()).toEqual(files);
});

it('the note of an interrupted command does not remove a later set-up by hand', async () => {
  const files = {
    '/var/lib/skein-unfinished.json': JSON.stringify(manager),
    '/etc/skein/ca.pem': 'other',
  };
  const machine = newMachine(files);
  await leave(machine);
  expect(machine.files()).toEqual(files);
});
