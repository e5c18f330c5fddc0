// Compose files whose only change is `driver: skein`, on three engines at once: with Compose 1, and with the current release.

import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { imageName, type DockerAnswer } from '@skein/docker-engines';
import { eventually } from '@skein/waiting';
import { home } from '../support/skein-command';
import { describeWherePossible } from '../support/where-possible';
import { hostIds, type DockerStack, type HostId } from './docker-stack';

const machines = (process.env['PATH'] ?? '').split(':').map((dir) => join(dir, 'docker-compose'));
const current = join(home, '.skein', 'tools', 'current-compose', 'bin', 'docker-compose');
const service = { image: imageName, command: 'sleep 86400', init: true, stop_signal: 'SIGKILL' };

export function describeComposeProjects(stack: () => DockerStack): void {
  let folder: string;
  beforeAll(() => void (folder = mkdtempSync(join(tmpdir(), 'skein-compose-'))));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  /** Each host has a service of its own. */
  function project(program: string, name: string, network: object) {
    const file = join(mkdtempSync(join(folder, 'project-')), 'compose.yml');
    const services = Object.fromEntries(hostIds.map((host) => [`on-${host}`, service]));
    const networks = { default: { driver: 'skein', ...network } };
    writeFileSync(file, JSON.stringify({ services, networks }));
    const run = (host: HostId, ...args: string[]) =>
      stack().engines[host].command(program, ['-f', file, '-p', name, ...args]);
    return { run, up: (host: HostId) => run(host, 'up', '-d', `on-${host}`) };
  }

  const faultsOf = (answers: readonly DockerAnswer[]): string[] =>
    answers.flatMap(({ code, stderr }) => (code === 0 && !/warn/i.test(stderr) ? [] : [stderr]));
  const networkOf = (name: string) => stack().stack.call('GET', `/v1/networks/${name}`);
  const isDeleted = (name: string) =>
    eventually(async () => expect((await networkOf(name)).status).toBe(404), 60_000);
  const unreached = async (host: HostId, name: string) =>
    stack().unreached(host, await stack().engines[host].run('ps', '-ql'), name);

  async function shareAndRemove(program: string, name: string): Promise<void> {
    const { run, up } = project(program, name, {});
    expect(faultsOf(await Promise.all(hostIds.map(up)))).toEqual([]);
    expect(await unreached('h1', 'on-h2')).toEqual([]);
    expect(await unreached('h2', 'on-h3')).toEqual([]);
    const container = await stack().engines.h3.run('ps', '-ql');
    const address = await stack().addressOf('h3', container, `${name}_default`);
    expect(await stack().addresses(`${name}-default`)).toContain(address);
    // Compose finds its network as it has declared it.
    expect(faultsOf(await Promise.all([up('h3'), run('h2', 'down')]))).toEqual([]);
    expect(await stack().engines.h3.run('ps', '-ql')).toBe(container);
    expect(await unreached('h1', 'on-h3')).toEqual([]);
    // A host whose containers are stopped is still a user.
    expect(faultsOf(await Promise.all([run('h1', 'down'), run('h3', 'stop')]))).toEqual([]);
    expect(faultsOf([await up('h3'), await run('h3', 'down')])).toEqual([]);
    await isDeleted(`${name}-default`);
  }

  const own = machines.find((path) => existsSync(path)) ?? 'docker-compose';
  it('hosts that start a project of Compose at once share its network, which goes with the last', () =>
    shareAndRemove(own, 'store'));

  const lacking = 'not installed: node tools/setup/provide.mjs current-compose';
  describeWherePossible(existsSync(current) ? null : lacking, 'the current Compose', () => {
    it('shares a network likewise', () => shareAndRemove(current, 'depot'));

    it('gives a network its subnet and options, and other options are refused while it has users', async () => {
      const ipam = { config: [{ subnet: '172.28.0.0/16' }] };
      const options = { mtu: 1300, outbound: 'true', 'label.team': 'shop' };
      const first = project(current, 'yard', { ipam, driver_opts: options });
      expect(faultsOf([await first.up('h1'), await first.up('h2')])).toEqual([]);
      expect(await unreached('h2', 'on-h1')).toEqual([]);
      expect((await networkOf('yard-default')).body).toMatchObject({
        subnets: [{ cidr: '172.28.0.0/16' }],
        mtu: 1300,
        outbound: true,
        labels: { team: 'shop' },
      });
      const other = project(current, 'yard', { driver_opts: { mtu: 1400 } });
      expect((await other.up('h3')).stderr).toContain('has mtu 1300, not 1400');
      const downs = [first.run('h1', 'down'), first.run('h2', 'down')];
      expect(faultsOf(await Promise.all(downs))).toEqual([]);
      await eventually(async () =>
        expect((await networkOf('yard-default')).body.mtu).not.toBe(1300),
      );
      expect(faultsOf([await other.up('h3')])).toEqual([]);
      await eventually(async () => expect(await stack().addresses('yard-default')).toHaveLength(1));
      expect(faultsOf([await other.run('h3', 'down')])).toEqual([]);
      await isDeleted('yard-default');
    });
  });
}
