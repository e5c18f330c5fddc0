import { describe, expect, it } from '@jest/globals';
import { endpointNames } from './container-names';

describe('names of a container', () => {
  it('are all names that its engine resolves, in lower case', () => {
    const labels = { 'com.docker.compose.service': 'Pay_API', long: 'x'.repeat(2_000) };
    const aliases = ['Pay_API', '0123456789ab', 'Data.Base', 'data.base', 'pay_api_1'];
    expect(endpointNames({ name: '/shop_Pay.1', aliases, labels })).toEqual({
      names: {
        name: 'shop_pay.1',
        service: 'pay_api',
        aliases: ['0123456789ab', 'data.base', 'pay_api_1'],
        labels: { 'com.docker.compose.service': 'Pay_API' },
      },
      refused: [],
    });
  });

  it('contain the service of a task of Docker Swarm', () => {
    const labels = { 'com.docker.swarm.service.name': 'shop_api' };
    const { names } = endpointNames({ name: '/shop_api.1.k2f', aliases: [], labels });
    expect(names).toMatchObject({ name: 'shop_api.1.k2f', service: 'shop_api' });
  });

  it('contain the name of a service in its stack', () => {
    const labels = {
      'com.docker.swarm.service.name': 'shop_db',
      'com.docker.stack.namespace': 'shop',
    };
    expect(endpointNames({ name: '/shop_db.1.k2f', aliases: [], labels }).names.aliases).toEqual([
      'db',
    ]);
  });

  it('exclude those that cannot be resolved, with the reason', () => {
    const { names, refused } = endpointNames({ name: '/10', aliases: ['a b', 'db'], labels: {} });
    expect(names).toEqual({ aliases: ['db'], labels: {} });
    expect(refused).toEqual([
      expect.stringContaining("10: '10' would be read as an IPv4 address"),
      expect.stringContaining('a b: expected a–z'),
    ]);
  });

  it('exclude aliases above the limit, with the reason', () => {
    const aliases = Array.from({ length: 17 }, (_, at) => `a${at}`);
    const { names, refused } = endpointNames({ name: 'db', aliases, labels: {} });
    expect(names.aliases).toEqual(aliases.slice(0, 16));
    expect(refused).toEqual(['a16: a container has at most 16 aliases']);
  });
});

describe('the service of a container', () => {
  const compose = (labels: Record<string, string>) =>
    Object.fromEntries(
      Object.entries(labels).map(([key, value]) => [`com.docker.compose.${key}`, value]),
    );
  const built = compose({ project: 'shop', service: 'web', version: '5.5.1' });
  const started = { ...built, ...compose({ 'container-number': '1', oneoff: 'False' }) };
  const oneOff = { ...built, ...compose({ oneoff: 'True' }) };
  const swarm = { 'com.docker.swarm.service.name': 'jobs' };
  const task = 'jobs.1.k2f';

  it.each([
    ['of Compose', 'c', ['web'], started, 'web'],
    ['of Compose, before its aliases are known', 'c', undefined, started, 'web'],
    ['of Compose, in a network that Compose has not given it', 'c', [], started, undefined],
    ['from an image that Compose has built', 'c', [], built, undefined],
    ['from such an image, in Podman', 'c', undefined, built, undefined],
    ['of Swarm, from such an image', task, [], { ...built, ...swarm }, 'jobs'],
    ['of Swarm, from a committed container', task, undefined, { ...started, ...swarm }, 'jobs'],
    ['from a committed task', 'c', [], swarm, undefined],
    ['of Compose, from a committed task', 'c', ['web'], { ...started, ...swarm }, 'web'],
    ['with a label by hand', 'c', [], compose({ service: 'db' }), 'db'],
    ['of Swarm, with a label by hand', task, [], { ...swarm, ...compose({ service: 'db' }) }, 'db'],
    [
      'with an emptied version',
      task,
      [],
      { ...swarm, ...built, ...compose({ version: '' }) },
      'web',
    ],
  ])('%s', (_, name, aliases, labels, service) => {
    const attachment = { name, labels, ...(aliases && { aliases }) };
    expect(endpointNames(attachment).names.service).toBe(service);
  });

  it('is not in the labels that rules see, if it comes from the image', () => {
    const labels = { ...built, tier: 'back' };
    expect(endpointNames({ name: 'c', labels }).names.labels).toEqual({ tier: 'back' });
  });

  it('is an alias of a one-off container only with --use-aliases', () => {
    const namesWith = (aliases: string[]) => endpointNames({ name: 'c', aliases, labels: oneOff });
    expect(namesWith([]).names).toMatchObject({ service: 'web', aliases: [] });
    expect(namesWith(['web']).names).toMatchObject({ service: 'web', aliases: ['web'] });
  });
});
