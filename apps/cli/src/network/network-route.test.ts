// Routes through egress hosts, by commands and by a file, with the gateway and the registry in one
// process.

import { beforeEach, describe, expect, it } from '@jest/globals';
import { settled } from '../../../../libs/registry/test/records';
import { context, features } from '../../../../libs/registry/test/world';
import { applied, differences, everything, exported, gateway } from '../../test/applied-cluster';
import { matching, startContainer, useCluster, world } from '../../test/applied-cluster';
import { egressLosses } from '../host/egress-losses';
import { update } from './network';
import * as route from './network-route';

useCluster();

const shop = { subnets: ['10.1.0.0/24'], outbound: true };
const all = '0.0.0.0/0';
const stored = () => world.view.network('shop')?.egressRoutes;

async function add(prefix: string, options: Parameters<typeof route.add>[3]): Promise<string> {
  const session = gateway.session('operator');
  await route.add(session, 'shop', prefix, { wait: 300, ...options });
  return session.out.text;
}

beforeEach(() => applied({ networks: { shop } }, everything));

describe('network route add --via-hosts', () => {
  it('takes input as people type it, and confines the network', async () => {
    const text = await add(all, { viaHosts: ['H2, h1'], from: [' Web', 'name=job'] });
    expect(text).toContain(`${all} from name=job, service=web leaves through h2 or h1`);
    expect(stored()).toEqual({ [all]: { hosts: ['h2', 'h1'], from: ['name=job', 'service=web'] } });
    expect(world.view.network('shop')?.confined).toBe(true);
    await route.remove(gateway.session(), 'shop', all, { wait: 300 });
    expect(stored()).toBeUndefined();
  });

  it.each([
    [all, {}, 'either --via or --via-hosts'],
    [all, { via: 'vpn', viaHosts: ['h1'] }, 'either --via or --via-hosts'],
    [all, { via: 'vpn', from: ['web'] }, '--from needs --via-hosts'],
    [all, { viaHosts: [','] }, 'needs 1 to 8 egress hosts'],
    [all, { viaHosts: ['h9'] }, "Host 'h9' not found"],
    [all, { viaHosts: ['h1'], from: ['outside'] }, 'A route is for containers'],
    [all, { viaHosts: ['h1'], from: ['label:a=b'] }, 'cannot select by label'],
    [all, { viaHosts: ['h1'], source: '2001:db8::1' }, 'not of the address family'],
    [all, { viaHosts: ['h1'], source: '127.0.0.1' }, 'is reserved'],
    [all, { viaHosts: ['h1'], source: '192.0.2.9/24' }, 'without a prefix length'],
    [all, { viaHosts: ['h1'], from: ['web,db'] }, 'repeat --from'],
    ['10.1.0.0/25', { viaHosts: ['h1'] }, 'needs no route'],
  ])('refuses %s with %j', async (prefix, options, message) => {
    await expect(add(prefix, options)).rejects.toThrow(message);
  });

  it('leaves out no container of the former route without --replace (P13)', async () => {
    await add(all, { viaHosts: ['h1'], from: ['web'] });
    const other = { viaHosts: ['h2'], from: ['db'] };
    await expect(add(all, other)).rejects.toThrow('add --replace');
    await add(all, { ...other, from: ['db', 'web'] });
    await add(all, { ...other, replace: true });
    expect(stored()).toEqual({ [all]: { hosts: ['h2'], from: ['service=db'] } });
  });

  it('drops no source without --replace', async () => {
    await add('default', { viaHosts: ['h1'], source: '192.0.2.100' });
    await expect(add(all, { viaHosts: ['h2'] })).rejects.toThrow('give --source again');
  });

  it('warns of the parts of a route that nothing uses', async () => {
    await world.attach('shop', 'h1', { name: 'backup-1', service: 'backup' });
    const text = await add(all, { viaHosts: ['h1'], from: ['backup', 'bakup'] });
    expect(text.match(/no running container of shop is \S+/g)).toEqual([
      'no running container of shop is service=bakup:',
    ]);
    expect(await add('::/0', { viaHosts: ['h1'] })).toContain('has no IPv6 subnet');
  });

  it('is named before one of its hosts is removed', async () => {
    await add(all, { viaHosts: ['h2'] });
    await add('192.168.7.0/24', { viaHosts: ['h2', 'h1'] });
    expect(await egressLosses(gateway.session().api, 'h2')).toEqual([
      `h2 is the last egress host of shop for ${all}, so those connections are refused without it`,
      'h2 is an egress host of shop for 192.168.7.0/24, which then has only h1',
    ]);
  });

  it.each(['outbound', 'confined'])('keeps the option %s on (P13)', async (option) => {
    await add(all, { viaHosts: ['h1'] });
    const change = update(gateway.session(), 'shop', { [option]: false });
    await expect(change).rejects.toThrow(`needs the option --${option}`);
  });
});

it('a removed egress host is a problem, and its route stays (P13)', async () => {
  await add(all, { viaHosts: ['h1', 'h2'] });
  for (const [host, code] of [
    ['h2', 'egress_host_unusable'],
    ['h1', 'egress_refused'],
  ] as const) {
    await world.domain.registry.takeDown([{ host, reason: 'it is off' }]);
    await world.domain.removal.remove(host, context());
    await settled();
    const [problem] = await world.problems(code);
    expect(problem?.detail).toContain(`${host} is not in the cluster`);
  }
  expect(stored()).toEqual({ [all]: { hosts: ['h1', 'h2'] } });
});

describe('a host without the feature', () => {
  const lacking = 'Host h2 lacks the feature egress';
  beforeEach(() => world.host('h2', { features: features.filter((name) => name !== 'egress') }));

  it('is no egress host', () => expect(add(all, { viaHosts: ['h2'] })).rejects.toThrow(lacking));

  it('prevents the route while it has containers', async () => {
    await startContainer('shop', 'h2');
    await expect(add(all, { viaHosts: ['h1'] })).rejects.toThrow(lacking);
  });

  it('gets no container afterwards', async () => {
    await add(all, { viaHosts: ['h1'] });
    const start = startContainer('shop', 'h2');
    await expect(start).rejects.toThrow(lacking);
  });
});

describe('the file of `skein apply`', () => {
  const routes = {
    [all]: { 'via-hosts': ['h1', 'h2'], source: '192.0.2.100' },
    '192.168.7.0/24': { 'via-hosts': 'h2', from: 'backup' },
    '192.168.8.0/24': 'vpn',
  };

  it('has both kinds of routes, also for a new network, and its export matches', async () => {
    const file = { networks: { shop: { routes }, fresh: { outbound: true, routes } } };
    await applied(file, everything);
    expect(stored()).toEqual({
      [all]: { hosts: ['h1', 'h2'], source: '192.0.2.100' },
      '192.168.7.0/24': { hosts: ['h2'], from: ['service=backup'] },
    });
    expect(await differences(file)).toEqual(matching);
    expect(await differences(await exported())).toEqual(matching);
  });

  it.each([
    { routes: {} },
    { routes: {}, outbound: false },
    { routes: { ...routes, [all]: { 'via-hosts': 'h1', from: 'web' } } },
    { routes: { ...routes, '192.168.7.0/24': 'vpn' } },
  ])('ends a protection only with a confirmation (P13): %j', async (after) => {
    await applied({ networks: { shop: { routes } } }, everything);
    const file = { networks: { shop: after } };
    await expect(applied(file, {})).rejects.toThrow('--yes');
    await applied(file, everything);
    expect(await differences(file)).toEqual(matching);
  });
});
