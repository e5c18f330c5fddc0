// P11 for a move, a restore, the upkeep and a new admin token, as in life-cycle.test.ts: each step fails or is killed in turn, and the next run must finish the work. For
// another seed, set SKEIN_SEED.

import { createHash, createPrivateKey, X509Certificate } from 'node:crypto';
import { dirname, join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { afterEach, beforeAll, describe, expect, it, jest } from '@jest/globals';
import * as authority from '@skein/authority';
import { SkeinError } from '@skein/errors';
import type { ManagerEntry } from '@skein/contracts';
import type { FakeMachine } from '../test/fake-machine';
import type { HostDescription } from './host-description';
import type { HostSetup } from './host-files';
import type { HostNeeds } from './life-cycle';
import type { Move } from './move-host';
import type { UpkeepNeeds } from './upkeep';

// Signing would take half of the time. All machines here have the same keys, so each result is computed once.
const signed = new Map<string, unknown>();
const once = (name: string, compute: () => unknown): unknown =>
  signed.get(name) ?? signed.set(name, compute()).get(name);
jest.unstable_mockModule('@skein/authority', () => ({
  ...authority,
  userCredentials: (...given: Parameters<typeof authority.userCredentials>) =>
    once(given[1], () => authority.userCredentials(...given)),
  createServerCertificate: (...given: Parameters<typeof authority.createServerCertificate>) =>
    once(String(given[1].names), () => authority.createServerCertificate(...given)),
  hostSigningOf: (...given: Parameters<typeof authority.hostSigningOf>) =>
    once('account', () => authority.hostSigningOf(...given)),
}));
const fake = await import('../test/fake-machine');
const install = await import('./index');
const { readSetup, setUpHost } = install;

const seed = process.env['SKEIN_SEED'] ?? '1';
const h1 = { id: 'h1', address: '192.0.2.1' };
const h2 = { id: 'h2', address: '192.0.2.2' };
const list = [h1, h2].map((each): ManagerEntry => ({ ...each, state: 'active' }));
const address = '192.0.2.11';
const dnsName = 'm1.example.com';
const link = { device: 'eth0', mac: '02:00:00:00:00:01', address: h1.address };
const backupPath = '/var/lib/skein-backups/2027-01-01T0300Z.skein-backup';
const storePath = join(install.consensusFolder, 'raft-log');
const sidecarPath = join(install.consensusFolder, 'raft-log.json');
const homeFolder = (): string => join(import.meta.dirname, '../../..');
const described: HostDescription = {
  format: 1,
  hostId: 'h1',
  address: h1.address,
  role: 'manager',
  clusterId: 'c1',
  managers: [h1, h2],
  ports: install.defaultPorts,
  isVoter: true,
};

let cluster: Awaited<ReturnType<typeof install.createCluster>>;
const machines: FakeMachine[] = [];
beforeAll(async () => void (cluster = await install.createCluster(Date.now())));
afterEach(() => machines.splice(0).forEach((machine) => machine.delete()));

const needsOf = (machine: FakeMachine): HostNeeds => ({
  steps: { run: (_, work) => work, warn: () => undefined },
  homeFolder,
  findNatsServer: () => undefined,
  cleanUp: () => machine.step('clean up', () => []),
  tellCluster: async () => undefined,
  bringUp: (_, start) => start().then(() => machine.step('wait for the host', () => undefined)),
});

async function machineOf(host: HostDescription | undefined): Promise<FakeMachine> {
  const machine = new fake.FakeMachine();
  machines.push(machine);
  const put = (path: string, text: string) => machine.put({ path, mode: 0o600, text });
  put(install.packagedUnitPath, 'unit');
  put(backupPath, 'backup');
  if (host === undefined) return machine;
  const { secrets, access } = cluster;
  const own = install.certifiedAs(host);
  const certificate = await install.managerCertificate(secrets, access.ca, own, Date.now());
  const manager = host.role === 'manager' ? { secrets, certificate } : undefined;
  await setUpHost({ host, access, manager }, {}, needsOf(machine), machine);
  put(`${install.stateDir}/managers.json`, JSON.stringify({ managers: list, revision: 5 }));
  return machine;
}

type Run = (machine: FakeMachine) => Promise<unknown>;

const move =
  (wanted: Move): Run =>
  async (machine) => {
    const before = readSetup(machine.root)!;
    const setup = await install.moveHost(before, install.movedTo(before.host, wanted), machine);
    await setUpHost(setup, {}, needsOf(machine), machine);
  };

/** With a list that still has the old address. */
const upkeepWith =
  (more: (machine: FakeMachine) => Partial<UpkeepNeeds>): Run =>
  async (machine) => {
    const needs: Partial<UpkeepNeeds> = {
      fetchCopy: async () => undefined,
      findLinks: () => [{ ...link, address }],
      untilReady: async () => machine.step('wait for the gateway', () => undefined),
      findRoutePings: async () => false,
      hasEndedHistory: async () => false,
      readBackupSchedule: async () => ({ everyMs: 1, keep: 0 }),
      note: () => undefined,
      ...more(machine),
    };
    const [fault] = await install.runUpkeep(needs as UpkeepNeeds, machine);
    if (fault !== undefined) throw fault;
  };
const upkeep = upkeepWith(() => ({}));

const restore: Run = async (machine) => {
  await install.removeUnfinished(needsOf(machine), machine);
  const place = { hostId: 'h1', address, ports: described.ports };
  const setup =
    readSetup(machine.root) ??
    (
      await install.restoredHost(
        { host: described, ...cluster },
        { managers: list },
        place,
        Date.now(),
      )
    ).setup;
  const restoreStore = async (): Promise<void> => {
    // An earlier attempt must have left nothing, or a host that the workers may use.
    expect(machine.has(storePath)).toBe(false);
    machine.put({ path: storePath, mode: 0o600, text: 'restored' });
  };
  await setUpHost(setup, { restoreStore }, needsOf(machine), machine);
};

interface Command {
  readonly from?: HostDescription;
  readonly run: Run;
  /** Default: the same again. */
  readonly next?: Run;
  /** The addresses in the host's list of managers afterwards. */
  readonly listed: readonly string[];
}

const commands: Record<string, Command> = {
  'a move of a manager': { from: described, run: move({ address }), listed: [address, h2.address] },
  'a move of a manager, and then an upkeep': {
    from: described,
    run: move({ address }),
    next: (machine) =>
      readSetup(machine.root)!.host.address === address
        ? upkeep(machine)
        : move({ address })(machine),
    listed: [address, h2.address],
  },
  'a move of all managers': {
    from: described,
    run: move({ address, managers: [{ id: 'h2', address: '192.0.2.12' }] }),
    listed: [address, '192.0.2.12'],
  },
  'a move of a worker': {
    from: { ...described, role: 'worker', managers: [h2] },
    run: move({ address }),
    listed: [h2.address],
  },
  'a new address of a manager with a name': {
    from: install.movedTo({ ...described, link }, { dnsName }),
    run: upkeep,
    listed: [dnsName, h2.address],
  },
  'a restore': { run: restore, listed: [address, h2.address] },
};

function demandEnd(command: Command, machine: FakeMachine, first: FakeMachine): void {
  const { host, manager }: HostSetup = readSetup(machine.root)!;
  const files = machine.files();
  expect([host.address, ...host.managers.map((each) => each.address)]).toEqual([
    address,
    ...command.listed,
  ]);
  expect(machine.outdated()).toEqual([]);
  // An upkeep does not start an agent that the command has stopped.
  const stopped = install.unitsOf(host).filter((unit) => !machine.running.has(unit));
  expect(stopped.filter((unit) => !(command.next && unit.includes('agent')))).toEqual([]);
  // A service that has not restarted still looks for NATS at the old address.
  const old = [...machine.running].filter(
    ([unit, { run }]) => first.running.get(unit)?.run === run,
  );
  expect(old).toEqual([]);
  const settings = Object.keys(files).filter((path) => /^\/etc\/.*\.(env|conf)$/.test(path));
  expect(settings.filter((path) => /192\.0\.2\.1\b/.test(files[path]!))).toEqual([]);
  expect(Object.keys(files).filter((path) => /^\/run|unfinished/.test(path))).toEqual([]);
  expect(files[backupPath]).toBe('backup');
  if (command.from === undefined) expect(files[storePath]).toBe('restored');
  if (manager === undefined) return;
  const certificate = new X509Certificate(manager.certificate.certificate);
  expect(certificate.checkIP(address)).toBe(address);
  expect(certificate.checkPrivateKey(createPrivateKey(manager.certificate.key))).toBe(true);
  expect(files['/etc/skein/gateway.pem']).toBe(manager.certificate.certificate);
}

const endings = [
  ['fails', undefined],
  ['fails late', undefined],
  ['is killed', undefined],
  ['is killed', 'crashUnits'],
  ['is killed', 'reboot'],
] as const;

/** Lets each step of `run` fail in turn. `demand` checks the machine after `next`, and after a run that reports success. */
async function failEachStep(
  name: string,
  first: FakeMachine,
  { run, next = run }: Pick<Command, 'run' | 'next'>,
  demand: (machine: FakeMachine) => void,
  isExhaustive = false,
): Promise<void> {
  const whole = first.clone();
  machines.push(whole);
  await run(whole);
  expect(whole.steps.length).toBeGreaterThan(5);
  for (const [at, step] of whole.steps.entries()) {
    const drawn = createHash('sha256').update(`${seed} ${name} ${at}`).digest().readUInt32BE();
    for (const [kind, event] of isExhaustive ? endings : [endings[drawn % endings.length]!]) {
      const machine = first.clone();
      machines.push(machine);
      try {
        machine.fault = { at, kind };
        const hasSucceeded = await run(machine).then(
          () => true,
          () => false,
        );
        machine.fault = undefined;
        if (hasSucceeded) demand(machine);
        if (event !== undefined) machine[event]();
        await next(machine);
        demand(machine);
      } catch (thrown) {
        (thrown as Error).stack =
          `'${step}' ${kind}, then ${event ?? 'nothing'}\n${(thrown as Error).stack}`;
        throw thrown;
      }
    }
  }
}

it.each(Object.entries(commands))(
  `%s: the next run finishes each step that fails (seed ${seed})`,
  async (name, command) => {
    const first = await machineOf(command.from);
    await failEachStep(name, first, command, (machine) => demandEnd(command, machine, first));
  },
);

describe('a manager with data', () => {
  async function managerWithLog(): Promise<FakeMachine> {
    const machine = await machineOf({ ...described, voters: ['h1'] });
    for (const path of [storePath, sidecarPath]) machine.put({ path, mode: 0o600, text: 'old' });
    return machine;
  }
  function demandRunning(machine: FakeMachine): void {
    const units = install.unitsOf(readSetup(machine.root)!.host);
    expect([...machine.running.keys()].sort()).toEqual(units.sort());
  }
  const restoreWith =
    (writeLog: (machine: FakeMachine) => void): Run =>
    (machine) =>
      install.restoreStore(
        {
          ...needsOf(machine),
          holdsLog: () => machine.has(storePath),
          writeLog: async () => (writeLog(machine), 1),
        },
        machine,
      );
  const restoreLog = restoreWith((machine) =>
    machine.put({ path: storePath, mode: 0o600, text: 'restored' }),
  );
  const rejoin = upkeepWith((machine) => ({
    hasEndedHistory: async () => machine.files()[storePath] === 'old',
  }));

  it('follows a restore on another manager and keeps its former data whole, whichever step fails', async () => {
    const demand = (machine: FakeMachine): void => {
      const kept = Object.entries(machine.files()).filter(([, text]) => text === 'old');
      expect(kept.map(([path]) => dirname(path))).toEqual(Array(2).fill(install.replacedFolder));
      expect(readSetup(machine.root)!.host.voters).toBeUndefined();
      demandRunning(machine);
    };
    await failEachStep('rejoin', await managerWithLog(), { run: rejoin }, demand, true);
  });

  it('is restored by a repeated command, whichever step has failed', async () => {
    await failEachStep('restore', await managerWithLog(), { run: restoreLog }, (machine) => {
      expect(machine.files()[storePath]).toBe('restored');
      demandRunning(machine);
    });
  });

  it('starts no empty cluster if it has lost its log and the restore fails', async () => {
    const machine = await managerWithLog();
    machine.remove(storePath);
    const failing = restoreWith(() => {
      throw new Error('The disk is full');
    });
    await expect(failing(machine)).rejects.toThrow('full');
    expect(machine.running.has('skein@consensus.service')).toBe(false);
  });

  it('does not set aside a log that was restored while its upkeep asked about the former one', async () => {
    const machine = await managerWithLog();
    await upkeepWith(() => ({
      async hasEndedHistory() {
        const isOld = machine.files()[storePath] === 'old';
        if (isOld) await restoreLog(machine);
        return isOld;
      },
    }))(machine);
    expect(machine.files()[storePath]).toBe('restored');
  });

  const newToken: Run = (machine) =>
    install.changeSecrets(
      ({ manager }) => install.withNewAdminToken(manager.secrets, Date.now()),
      machine,
    );
  const tokenOf = (machine: FakeMachine): string =>
    readSetup(machine.root)!.manager!.secrets.keys.adminToken;

  it('loads a new admin token with a repeated command, whichever step has failed', async () => {
    const first = await managerWithLog();
    await failEachStep('token', first, { run: newToken }, (machine) => {
      expect(tokenOf(machine)).not.toBe(tokenOf(first));
      expect(machine.outdated()).toEqual([]);
    });
  });

  it('does not get its old admin token back from an upkeep that began before the change', async () => {
    const machine = await managerWithLog();
    const before = tokenOf(machine);
    const slow = upkeepWith(() => ({ findRoutePings: () => setImmediate(false) }));
    await Promise.all([slow(machine), newToken(machine)]);
    expect(tokenOf(machine)).not.toBe(before);
  });
});

it('a new name restarts neither NATS nor consensus, and enters the certificate', async () => {
  const machine = await machineOf(described);
  const made = machine.steps.length;
  await move({ dnsName })(machine);
  const restarts = machine.steps.slice(made).filter((step) => step.startsWith('try-restart'));
  expect(restarts).toEqual(['try-restart skein@gateway.service']);
  const certificate = new X509Certificate(machine.files()['/etc/skein/nats.pem']!);
  expect([certificate.checkHost(dnsName), certificate.checkIP(h1.address)]).toEqual([
    dnsName,
    h1.address,
  ]);
});

it('a worker that is told other managers forgets those that its agent has saved', async () => {
  const machine = await machineOf({ ...described, role: 'worker', managers: [h2] });
  await move({ managers: [{ id: 'h2', address }] })(machine);
  expect(machine.has(`${install.stateDir}/managers.json`)).toBe(false);
});

describe('a manager behind NAT', () => {
  const managers = [{ id: 'h1', address: '203.0.113.1' }];
  const host: HostDescription = { ...described, isBehindNat: true, managers };

  it.each<[Move[], string, string | undefined]>([
    [[{ address }], '203.0.113.1', '203.0.113.1'],
    [[{ publicAddress: '203.0.113.2' }], '203.0.113.2', '203.0.113.2'],
    [[{ publicAddress: h1.address }], h1.address, undefined],
    [[{ dnsName }], dnsName, '203.0.113.1'],
    [[{ dnsName }, { dnsName: false }], '203.0.113.1', '203.0.113.1'],
  ])('is after %j listed at %s, with the public address %s', (moves, listed, outside) => {
    const moved = moves.reduce(install.movedTo, host);
    const kept = install.describedBy(moved, [{ ...managers[0]!, state: 'active' }]);
    expect([kept.managers[0]?.address, install.publicAddressOf(kept)]).toEqual([listed, outside]);
  });
});

it('a worker notes a refused copy of the backup for its agent, until it gets one', async () => {
  const machine = await machineOf({ ...described, role: 'worker', managers: [h2] });
  const faultAfter = async (code?: 'unavailable' | 'limit_reached'): Promise<unknown> => {
    const fetchCopy = async () => (code ? Promise.reject(new SkeinError(code, code)) : undefined);
    await upkeepWith(() => ({ fetchCopy }))(machine);
    return machine.files()[`${install.stateDir}/backup-copy-fault`];
  };
  expect(await faultAfter('unavailable')).toBeUndefined();
  expect(await faultAfter('limit_reached')).toBe('limit_reached');
  expect(await faultAfter()).toBeUndefined();
});
