// P12 on real processes: three Docker engines go on while no manager answers, in an encrypted network under `deny`. The tests build on each
// other.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { imageName, lackingForEngines } from '@skein/docker-engines';
import { DockerStack, type HostId, hostIds } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { describeWherePossible } from '../support/where-possible';
import { chosenEngine } from './tested-engine';

const { path, ...engine } = chosenEngine();
const lacking = engine.lacking ?? lackingForEngines(path, ['wireguard-go']);

describeWherePossible(lacking, 'while no manager answers', () => {
  let docker: DockerStack;
  let addresses: string[];
  /** Times without a manager, and who had the address of `one` then. */
  const holdersAt = new Map<string, string[]>();

  const control = () => docker.stack.cluster.control;
  const runArgs = (name: string, tier: string, ...more: string[]): string[] => [
    ...['run', '--detach', '--init', '--restart=always', '--network=shop'],
    ...[`--name=${name}`, `--hostname=${name}`, `--label=tier=${tier}`, ...more],
    ...[imageName, 'httpd', '-f', '-h', '/etc'],
  ];
  const runBackend = (host: HostId, name: string): Promise<string> =>
    docker.engines[host].run(...runArgs(name, 'back', '--label=com.docker.compose.service=api'));
  /** The different outcomes of twelve requests: the names of the containers that answer, and `failed`. */
  const outcomes = async (host: HostId, from: string, to: string): Promise<string[]> => {
    const script = `for i in $(seq 12); do timeout 1 wget -q -O - http://${to}/hostname 2>/dev/null || echo failed; done`;
    const lines = await docker.engines[host].run('exec', from, 'sh', '-c', script);
    return [...new Set(lines.split('\n'))].toSorted();
  };
  const balancedTo = (...names: string[]): Promise<void> =>
    eventually(async () => expect(await outcomes('h1', 'front', 'api')).toEqual(names), 60_000);
  const backendAddresses = (): Promise<string[]> =>
    Promise.all([docker.addressOf('h2', 'one', 'shop'), docker.addressOf('h3', 'two', 'shop')]);
  const cutPower = async (host: HostId): Promise<void> => {
    await control().call('kill', { process: `engine-${host}` });
    await control().call('rebootHost', { host });
  };
  const boot = async (host: HostId): Promise<void> => {
    // It reports that it is ready only when it has reached NATS.
    control()
      .call('start', { process: `agent-${host}` })
      .catch(() => undefined);
    await control().call('start', { process: `engine-${host}` });
  };
  const untilNamed = (text: string): Promise<void> =>
    eventually(async () => {
      const { body } = await docker.stack.call('GET', '/v1/hosts/h2');
      expect(JSON.stringify(body.faults)).toContain(text);
    }, 60_000);
  /** The two ways to declare a network of Compose. */
  const projects = { late: ['--ipam-driver=skein'], plain: [] };
  const up = async (name: keyof typeof projects): Promise<string> => {
    await docker.engines.h1.run('network', 'create', '--driver=skein', ...projects[name], name);
    const ipam = () => docker.engines.h1.run('network', 'inspect', '-f', '{{.IPAM.Driver}}', name);
    await eventually(async () => expect(await ipam()).toBe('skein'), 60_000);
    await docker.run('h1', name, '--network', name);
    return docker.addressOf('h1', name, name);
  };
  let projectAddresses: string[];

  beforeAll(async () => {
    docker = await DockerStack.start(path, { managers: 1 });
    await docker.network('shop', '10.86.0.0/24', {
      encrypted: true,
      policy: 'deny',
      services: 'vip',
    });
    const rules = [{ from: 'label:tier=front', to: 'label:tier=back', ports: [80] }];
    await docker.stack.call('POST', '/v1/networks/shop/policy', { rules });
    await docker.engines.h1.run(...runArgs('front', 'front'));
    await docker.engines.h1.run(...runArgs('job', 'front'));
    projectAddresses = [await up('late'), await up('plain')];
    await runBackend('h2', 'one');
    await runBackend('h3', 'two');
    await balancedTo('one', 'two');
    addresses = await backendAddresses();
    await control().call('kill', { process: 'nats' });
  });

  afterAll(() => docker?.stop());

  it('a stopped backend gets no connections, and gets them again after its start', async () => {
    await docker.engines.h2.run('stop', '--time=0', 'one');
    await balancedTo('two');
    holdersAt.set(new Date().toISOString(), []);
    await docker.engines.h2.run('start', 'one');
    await balancedTo('one', 'two');
    holdersAt.set(new Date().toISOString(), ['one']);
    expect(await backendAddresses()).toEqual(addresses);
  });

  it('a container that crashes comes back with its name', async () => {
    await docker.engines.h3.try('exec', 'two', 'killall', 'httpd');
    const state = () =>
      docker.engines.h3.run('inspect', '-f', '{{.RestartCount}} {{.State.Status}}', 'two');
    await eventually(async () => expect(await state()).toBe('1 running'));
    await eventually(async () => expect(await outcomes('h1', 'front', 'two')).toEqual(['two']));
    expect(await backendAddresses()).toEqual(addresses);
  });

  it('a container that is created again has the rights of its new labels', async () => {
    expect(await outcomes('h1', 'job', 'one')).toEqual(['one']);
    await docker.engines.h1.run('rm', '--force', 'job');
    await docker.engines.h1.run(...runArgs('job', 'other'));
    expect(await outcomes('h1', 'job', 'one')).toEqual(['failed']);
    await docker.engines.h2.run('rm', '--force', 'one');
    await runBackend('h2', 'one');
    await balancedTo('one', 'two');
  });

  it('a new container is refused with the reason', async () => {
    const { code, stderr } = await docker.engines.h2.try(...runArgs('new', 'front'));
    expect(code).not.toBe(0);
    expect(stderr).toContain('this host has no spare address for a new container');
  });

  it('all hosts lose power, and their containers serve again', async () => {
    await Promise.all(hostIds.map(cutPower));
    await Promise.all([boot('h1'), boot('h2')]);
    await balancedTo('one');
    await boot('h3');
    await balancedTo('one', 'two');
    expect(await outcomes('h1', 'job', 'one')).toEqual(['failed']);
  });

  it('networks are removed and declared again, as by `compose down` and `up`', async () => {
    await docker.engines.h1.run('rm', '--force', 'late', 'plain');
    await docker.engines.h1.run('network', 'rm', 'late', 'plain');
    expect([await up('late'), await up('plain')]).toEqual(projectAddresses);
  });

  it('when a manager is back, the store agrees, and the refused container is named', async () => {
    const before = await backendAddresses();
    await control().call('start', { process: 'nats' });
    await untilNamed('new (its first start has failed)');
    await docker.engines.h2.run('start', 'new');
    await eventually(async () => {
      expect(await outcomes('h1', 'front', 'api')).toEqual(['one', 'two']);
      const names = (await docker.endpoints('shop')).map(({ name }) => name);
      expect(names.toSorted()).toEqual(['front', 'job', 'new', 'one', 'two']);
    }, 60_000);
    expect(await backendAddresses()).toEqual(before);
    expect(await outcomes('h2', 'new', 'two')).toEqual(['two']);
    const { body } = await docker.stack.call('POST', '/v1/addresses:audit', {});
    expect(body.findings).toEqual([]);
  });

  it('the history tells who had an address meanwhile (P8)', async () => {
    for (const [at, names] of holdersAt) {
      await eventually(async () => {
        const { body } = await docker.stack.call('GET', `/v1/addresses/${addresses[0]}?at=${at}`);
        expect(body.holders).toMatchObject(names.map((endpointName) => ({ endpointName })));
      });
    }
  });

  it('a stopped container is listed only on request, and not after its removal', async () => {
    const stopped = async (): Promise<string[]> => {
      const { body } = await docker.stack.call('GET', '/v1/networks/shop/endpoints?stopped=true');
      return body.endpoints.map(({ name }: { name: string }) => name);
    };
    await docker.engines.h2.run('stop', '--time=0', 'new');
    await eventually(async () => expect(await stopped()).toEqual(['new']));
    expect(await docker.usedAddresses('shop')).toBe(5);
    expect(await docker.stack.skein('endpoint list shop')).not.toContain('new');
    expect(await docker.stack.skein('endpoint list shop --stopped')).toMatch(/new +shop +h2/);
    expect(await docker.stack.skein('network show shop')).toMatch(
      /247 of 254 left .*: 4 containers, 1 service, .*1 stopped container/,
    );
    await docker.engines.h2.run('rm', 'new');
    await eventually(async () => expect(await stopped()).toEqual([]));
  });

  it('`undrain` lists what it starts, and leaves a container alone that has moved', async () => {
    const { h2, h3 } = docker.engines;
    await h2.run(...runArgs('db', 'back'));
    await eventually(async () => expect(await outcomes('h1', 'front', 'db')).toEqual(['db']));
    await docker.stack.skein('host drain h2');
    await control().call('stop', { process: 'engine-h2' });
    await control().call('start', { process: 'engine-h2' });
    await untilNamed('when the drain ends: db, one');
    await h2.run('stop', 'db');
    await expect(h3.run(...runArgs('db', 'back'))).rejects.toThrow('db is on h2');
    await docker.stack.skein('service move shop db h3 --yes');
    await h3.run('start', 'db');
    expect(await docker.stack.skein('host undrain h2')).toMatch(
      /again\nstarted one\n.* db.*service_elsewhere: db is on h3/,
    );
    expect(await h2.run('ps', '--format={{.Names}}')).toBe('one');
    await eventually(async () =>
      expect(await docker.stack.skein('events')).toMatch(/host.container-started.*one/),
    );
  });
});
