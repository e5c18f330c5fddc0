// The first `up` of a Compose project under hard conditions: on busy processors, with every kind of address, and while processes are killed.
// Runs alone: it keeps two processors busy, so another file would run out of time.

import { spawn } from 'node:child_process';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { imageName, lackingForEngines } from '@skein/docker-engines';
import { DockerStack, type HostId, hostIds } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { describeWherePossible } from '../support/where-possible';
import {
  ComposeProject,
  composePrograms,
  documented,
  faultsOf,
  lackingCurrentCompose,
  shareAndRemove,
} from './compose-projects';
import { InterruptedCalls } from './interrupted-calls';
import { chosenEngine } from './tested-engine';

const { path, ...engine } = chosenEngine();
const lacking =
  engine.lacking ?? lackingForEngines(path, ['docker-compose']) ?? lackingCurrentCompose;
/** Each starts a new project on all three hosts. */
const rounds = 67;

describeWherePossible(lacking, 'the first up', () => {
  let docker: DockerStack;
  beforeAll(async () => void (docker = await DockerStack.start(path)));
  afterAll(() => docker?.stop());

  const project = (name: string, networks: object, service = {}) =>
    new ComposeProject(docker, composePrograms.current, name, networks, service);
  const newest = (host: HostId) => docker.engines[host].run('ps', '-ql');

  it.each(Object.entries(composePrograms))('works with the driver alone: %s', (name, program) =>
    shareAndRemove(docker, program, `alone-${name}`, { driver: 'skein' }),
  );

  it('gives containers fixed addresses, a range and IPv6', async () => {
    const config = [{ subnet: '172.28.0.0/16', ip_range: '172.28.5.0/24' }];
    // The machine's own Docker may be one that needs it (docs/guides/compose.md).
    const withSubnet = { ipam: { driver: 'skein', config: [{ subnet: 'fd66::/64' }] } };
    const networks = {
      default: {
        driver: 'skein',
        ipam: { driver: 'skein', config },
        driver_opts: { ipv6: 'true' },
      },
      six: { ...documented, enable_ipv6: true, ...(engine.major === null && withSubnet) },
    };
    const fixed = project('six', networks, {
      networks: { default: { ipv4_address: '172.28.0.9' }, six: {} },
    });
    const chosen = project('six', networks, { networks: ['default', 'six'] });
    expect(faultsOf(await Promise.all([fixed.up('h1'), chosen.up('h2')]))).toEqual([]);
    expect(await docker.addressOf('h1', await newest('h1'), 'six_default')).toBe('172.28.0.9');
    expect(await docker.addressOf('h2', await newest('h2'), 'six_default')).toMatch(
      /^172\.28\.5\./,
    );
    const all = [await docker.addresses('six-default'), await docker.addresses('six-six')].flat();
    expect(all.filter((address) => address.includes(':'))).toHaveLength(4);
    for (const address of all)
      expect(await docker.unreached('h1', await newest('h1'), address)).toEqual([]);
    expect(faultsOf([await fixed.run('h1', 'down'), await chosen.run('h2', 'down')])).toEqual([]);
  });

  it('leaves containers that return when their engine restarts while the agent is away', async () => {
    const { control } = docker.stack.cluster;
    const shop = project('again', { default: documented }, { restart: 'always' });
    expect(faultsOf(await Promise.all([shop.up('h1'), shop.up('h2')]))).toEqual([]);
    const container = await newest('h1');
    for (const method of ['kill', 'start'] as const)
      await Promise.all(
        ['engine-h1', 'agent-h1'].map((process) => control.call(method, { process })),
      );
    expect(await docker.unreached('h1', container, 'on-h2')).toEqual([]);
    expect(faultsOf([await shop.run('h1', 'down'), await shop.run('h2', 'down')])).toEqual([]);
  });

  it('with the driver alone survives an agent that is killed in the middle of the replacement', async () => {
    const { h3 } = docker.engines;
    await h3.run(
      'create',
      '--init',
      '--name',
      'cut',
      '--network',
      'cut',
      imageName,
      'sleep',
      '999',
    );
    const start = async (): Promise<void> => {
      await h3.run('network', 'create', '-d', 'skein', 'cut');
      await h3.try('start', 'cut');
    };
    const methods = ['NetworkDriver.DeleteNetwork', 'NetworkDriver.CreateNetwork'];
    await new InterruptedCalls(docker.stack, 'h3').killBeforeEngineAnswers(methods, {
      count: 1,
      start,
    });
    await eventually(async () => {
      // Its start fails if it comes while the object is missing.
      await h3.run('start', 'cut');
      const address = await docker.addressOf('h3', 'cut', 'cut');
      expect(await docker.addresses('cut')).toEqual([address]);
      expect(await h3.run('exec', 'cut', 'ip', 'addr')).toContain(`inet ${address}/`);
    }, 60_000);
    expect((await h3.run('network', 'ls', '-q', '-f', 'name=cut')).split('\n')).toHaveLength(1);
    await h3.run('rm', '-f', 'cut');
    await h3.run('network', 'rm', 'cut');
  });

  it(
    `never fails in ${rounds * hostIds.length} times beside two busy processors, and no container runs without its interfaces`,
    async () => {
      const busy = [1, 2].map(() =>
        spawn('sh', ['-c', 'while :; do :; done'], { stdio: 'ignore' }),
      );
      const service = {
        command: ['sh', '-c', 'ip -o -4 addr; echo end; exec sleep 86400'],
        networks: ['front', 'back'],
      };
      try {
        for (let round = 0; round < rounds; round += 1) {
          const name = `busy${round}`;
          const shop = project(name, { front: documented, back: documented }, service);
          expect(faultsOf(await Promise.all(hostIds.map((host) => shop.up(host))))).toEqual([]);
          const held = await Promise.all(
            service.networks.map((network) => docker.addresses(`${name}-${network}`)),
          );
          const seen = await Promise.all(
            hostIds.map((host) => addressesAtStart(host, `${name}-on-${host}-1`)),
          );
          expect(held.flat()).toHaveLength(2 * hostIds.length);
          expect(seen.flat().toSorted()).toEqual(held.flat().toSorted());
          const downs = hostIds.map((host) => shop.run(host, 'down'));
          expect(faultsOf(await Promise.all(downs))).toEqual([]);
        }
      } finally {
        for (const each of busy) each.kill('SIGKILL');
      }
    },
    30 * 60_000,
  );

  async function addressesAtStart(host: HostId, container: string): Promise<string[]> {
    let log = '';
    await eventually(async () => {
      log = await docker.engines[host].run('logs', container);
      expect(log).toMatch(/end$/);
    });
    // Not the address on docker_gwbridge, which Docker adds for outbound traffic.
    return log.match(/(?<=eth\d+\s+inet )10\.[\d.]+/g) ?? [];
  }
});
