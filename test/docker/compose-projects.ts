// Compose files whose only change is the network, on three engines at once: with Compose 1, and with the current release.

import { existsSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from '@jest/globals';
import { imageName, type DockerAnswer } from '@skein/docker-engines';
import { type DockerStack, type HostId, hostIds } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { home } from '../support/skein-command';
import { describeWherePossible } from '../support/where-possible';

const machines = (process.env['PATH'] ?? '').split(':').map((dir) => join(dir, 'docker-compose'));
export const composePrograms = {
  own: machines.find((path) => existsSync(path)) ?? 'docker-compose',
  current: join(home, '.skein', 'tools', 'current-compose', 'bin', 'docker-compose'),
};
export const lackingCurrentCompose = existsSync(composePrograms.current)
  ? null
  : 'not installed: node tools/setup/provide.mjs current-compose';

/** The network as the documentation shows it. */
export const documented = { driver: 'skein', ipam: { driver: 'skein' } };
const sleeper = { image: imageName, command: 'sleep 86400', init: true, stop_signal: 'SIGKILL' };

/** Each host has a service of its own, `on-HOST`. The file is removed with the cluster. */
export class ComposeProject {
  readonly #file: string;

  constructor(
    private readonly docker: DockerStack,
    private readonly program: string,
    private readonly name: string,
    networks: object,
    service: object = {},
  ) {
    const folder = mkdtempSync(join(docker.stack.cluster.record.dataDir, 'project-'));
    const services = hostIds.map((host) => [`on-${host}`, { ...sleeper, ...service }]);
    this.#file = join(folder, 'compose.yml');
    writeFileSync(this.#file, JSON.stringify({ services: Object.fromEntries(services), networks }));
  }

  run(host: HostId, ...args: string[]): Promise<DockerAnswer> {
    const project = ['-f', this.#file, '-p', this.name];
    return this.docker.engines[host].command(this.program, [...project, ...args]);
  }

  up(host: HostId): Promise<DockerAnswer> {
    return this.run(host, 'up', '-d', `on-${host}`);
  }
}

export function faultsOf(answers: readonly DockerAnswer[]): string[] {
  return answers.flatMap(({ code, stderr }) =>
    code === 0 && !/warn/i.test(stderr) ? [] : [stderr],
  );
}

const networkOf = ({ stack }: DockerStack, name: string) =>
  stack.call('GET', `/v1/networks/${name}`);
const isDeleted = (docker: DockerStack, name: string) =>
  eventually(async () => expect((await networkOf(docker, name)).status).toBe(404), 60_000);
const unreached = async (docker: DockerStack, host: HostId, name: string) =>
  docker.unreached(host, await docker.engines[host].run('ps', '-ql'), name);

export async function shareAndRemove(
  docker: DockerStack,
  program: string,
  name: string,
  network: object,
): Promise<void> {
  const shop = new ComposeProject(docker, program, name, { default: network });
  expect(faultsOf(await Promise.all(hostIds.map((host) => shop.up(host))))).toEqual([]);
  expect(await unreached(docker, 'h1', 'on-h2')).toEqual([]);
  expect(await unreached(docker, 'h2', 'on-h3')).toEqual([]);
  const container = await docker.engines.h3.run('ps', '-ql');
  const address = await docker.addressOf('h3', container, `${name}_default`);
  expect(await docker.addresses(`${name}-default`)).toContain(address);
  // Compose finds its network as it has declared it.
  expect(faultsOf(await Promise.all([shop.up('h3'), shop.run('h2', 'down')]))).toEqual([]);
  expect(await docker.engines.h3.run('ps', '-ql')).toBe(container);
  expect(await unreached(docker, 'h1', 'on-h3')).toEqual([]);
  // A host whose containers are stopped is still a user.
  expect(faultsOf(await Promise.all([shop.run('h1', 'down'), shop.run('h3', 'stop')]))).toEqual([]);
  expect(faultsOf([await shop.up('h3'), await shop.run('h3', 'down')])).toEqual([]);
  await isDeleted(docker, `${name}-default`);
}

/** The steps of "Which service runs where" in docs/guides/compose.md. */
async function placeByProfiles(docker: DockerStack, program: string): Promise<void> {
  const folder = mkdtempSync(join(docker.stack.cluster.record.dataDir, 'project-'));
  const networks = { default: documented };
  const write = (web: object, db: object): void => {
    const services = { web: { ...sleeper, ...web }, db: { ...sleeper, ...db } };
    writeFileSync(join(folder, 'compose.yml'), JSON.stringify({ services, networks }));
  };
  // The tests' client sets COMPOSE_PROFILES, which would win over the file.
  const compose = (host: HostId, ...args: string[]): Promise<DockerAnswer> => {
    writeFileSync(join(folder, '.env'), `COMPOSE_PROFILES=${host}\n`);
    const line = ['-u', 'COMPOSE_PROFILES', program, '-p', 'placed', ...args];
    return docker.engines[host].command('env', line, folder);
  };
  const servicesOn = async (host: HostId): Promise<string[]> => {
    const filter = '--filter=label=com.docker.compose.project=placed';
    const format = '--format={{.Label "com.docker.compose.service"}}';
    return (await docker.engines[host].run('ps', '-a', filter, format)).split('\n').sort();
  };

  write({ depends_on: ['db'] }, {});
  expect(faultsOf([await compose('h1', 'up', '-d', '--no-deps', 'web')])).toEqual([]);
  expect(await servicesOn('h1')).toEqual(['web']);
  expect(faultsOf([await compose('h1', 'up', '-d', 'web')])).toEqual([]);
  expect(await servicesOn('h1')).toEqual(['db', 'web']);
  expect(faultsOf([await compose('h1', 'down')])).toEqual([]);

  const web = { profiles: ['h1', 'h2'], labels: { 'skein.hosts': 'h1,h2' } };
  const db = { profiles: ['h3'] };
  write({ ...web, depends_on: ['db'] }, db);
  const refused = await compose('h1', 'up', '-d', 'web');
  expect(refused.stderr).toContain('depends on undefined service');

  write({ ...web, depends_on: { db: { condition: 'service_healthy', required: false } } }, db);
  expect((await compose('h1', 'up', '-d', 'web')).code).toBe(0);
  for (const host of hostIds) expect((await compose(host, 'up', '-d')).code).toBe(0);
  expect(await Promise.all(hostIds.map(servicesOn))).toEqual([['web'], ['web'], ['db']]);
  expect(await unreached(docker, 'h1', 'db')).toEqual([]);

  // A service that has moved in the file stays on its former host until it is removed there.
  write(web, { profiles: ['h2'] });
  await compose('h3', 'up', '-d', '--remove-orphans');
  expect(await servicesOn('h3')).toEqual(['db']);
  expect((await compose('h3', 'rm', '-sf', 'db')).code).toBe(0);
  expect((await compose('h2', 'up', '-d')).code).toBe(0);
  expect(await Promise.all(hostIds.map(servicesOn))).toEqual([['web'], ['db', 'web'], ['']]);
  for (const host of hostIds) expect((await compose(host, 'down')).code).toBe(0);
  await isDeleted(docker, 'placed-default');
}

export function describeComposeProjects(stack: () => DockerStack): void {
  it('hosts that start a project of Compose at once share its network, which goes with the last', () =>
    shareAndRemove(stack(), composePrograms.own, 'store', documented));

  describeWherePossible(lackingCurrentCompose, 'the current Compose', () => {
    it('shares a network likewise', () =>
      shareAndRemove(stack(), composePrograms.current, 'depot', documented));

    it('runs each service on the hosts that its profiles name', () =>
      placeByProfiles(stack(), composePrograms.current));

    it('gives a network its subnet and options in both forms, and other options are refused while it has users', async () => {
      const docker = stack();
      const yard = (network: object) =>
        new ComposeProject(docker, composePrograms.current, 'yard', { default: network });
      const config = [{ subnet: '172.28.0.0/16' }];
      const driver_opts = { mtu: 1300, outbound: 'true', 'label.team': 'shop' };
      const first = yard({ driver: 'skein', ipam: { config }, driver_opts });
      const second = yard({ driver: 'skein', ipam: { driver: 'skein', config }, driver_opts });
      expect(faultsOf([await first.up('h1'), await second.up('h2')])).toEqual([]);
      expect(await unreached(docker, 'h2', 'on-h1')).toEqual([]);
      expect((await networkOf(docker, 'yard-default')).body).toMatchObject({
        subnets: [{ cidr: '172.28.0.0/16' }],
        mtu: 1300,
        outbound: true,
        labels: { team: 'shop' },
      });
      const other = yard({ ...documented, driver_opts: { mtu: 1400 } });
      expect((await other.up('h3')).stderr).toContain('has mtu 1300, not 1400');
      const downs = [first.run('h1', 'down'), second.run('h2', 'down')];
      expect(faultsOf(await Promise.all(downs))).toEqual([]);
      await eventually(async () =>
        expect((await networkOf(docker, 'yard-default')).body.mtu).not.toBe(1300),
      );
      expect(faultsOf([await other.up('h3')])).toEqual([]);
      expect(await docker.addresses('yard-default')).toHaveLength(1);
      expect(faultsOf([await other.run('h3', 'down')])).toEqual([]);
      await isDeleted(docker, 'yard-default');
    });
  });
}
