import { describe, expect, it } from '@jest/globals';
import { Zone, type ZoneAnswer } from './zone';

const network = {
  id: 'n',
  name: 'web',
  vni: 1,
  mtu: 1450,
  internal: false,
  subnets: [
    { cidr: '10.1.0.0/24', gateway: '10.1.0.1', reserved: {} },
    { cidr: 'fd00::/64', gateway: 'fd00::1', reserved: {} },
  ],
};
const endpoint = (name: string, addresses: string[], more: object = {}) => ({
  id: `id-${name}`,
  networkId: 'n',
  host: 'h1',
  name,
  aliases: [] as string[],
  addresses,
  mac: '02:00:00:00:00:05',
  ...more,
});
const zone = new Zone(network, [
  endpoint('a', ['10.1.0.5/24', 'fd00::5/64'], { aliases: ['first', 'db'] }),
  endpoint('b', ['10.1.0.6/24'], { service: 'shop' }),
  endpoint('c', ['10.1.0.7/24'], { service: 'shop' }),
  endpoint('d', ['10.1.0.8/24'], { service: 'a' }),
  endpoint('my-db', ['10.1.0.20/24'], {
    aliases: ['replica-1'],
    service: 'pay-api',
    given: { name: 'my_db', aliases: ['replica.1'], service: 'pay_api' },
  }),
  endpoint('other', ['10.1.0.21/24'], {
    service: 'pay-api',
    given: { name: 'other', aliases: [], service: 'pay_api' },
  }),
  endpoint('replica-1', ['10.1.0.22/24']),
]);
const ask = (name: string, type = 'A', rotation = 0) => zone.answer({ name, type }, { rotation });
const dataOf = (name: string, type = 'A', rotation = 0) => {
  const answer = ask(name, type, rotation);
  return answer.code === 'found' ? answer.records.map(({ data }) => data) : answer.code;
};

describe('zone', () => {
  it.each([
    ['a', 'A', ['10.1.0.5']],
    ['a', 'AAAA', ['fd00::5']],
    ['A.Web', 'A', ['10.1.0.5']],
    ['a.web.', 'A', ['10.1.0.5']],
    ['first', 'A', ['10.1.0.5']],
    ['db.web', 'AAAA', ['fd00::5']],
    ['shop', 'A', ['10.1.0.6', '10.1.0.7']],
    ['tasks.shop', 'A', ['10.1.0.6', '10.1.0.7']],
    ['tasks.shop.web', 'A', ['10.1.0.6', '10.1.0.7']],
    ['tasks.a', 'A', ['10.1.0.8']],
    ['a', 'ANY', ['10.1.0.5', 'fd00::5']],
    ['b', 'AAAA', []],
    ['b', 'MX', []],
    ['nobody', 'A', 'absent'],
    ['nobody.web', 'A', 'absent'],
    ['web', 'NS', 'absent'],
    ['tasks.nobody', 'A', 'foreign'],
    ['example.com', 'A', 'foreign'],
    ['a.other', 'A', 'foreign'],
    ['x.a.web', 'A', 'absent'],
    ['', 'NS', 'absent'],
    ['.web', 'A', 'absent'],
    ['my_db', 'A', ['10.1.0.20']],
    ['My_DB.Web', 'A', ['10.1.0.20']],
    ['replica.1', 'A', ['10.1.0.20']],
    ['replica.1.web', 'A', ['10.1.0.20']],
    ['pay_api', 'A', ['10.1.0.20', '10.1.0.21']],
    ['tasks.pay_api.web', 'A', ['10.1.0.20', '10.1.0.21']],
    ['my-db', 'A', 'absent'],
    ['pay-api', 'A', 'absent'],
    ['replica-1', 'A', ['10.1.0.22']],
  ])('answers %s %s', (name, type, expected) => {
    expect(dataOf(name, type)).toEqual(expected);
  });

  it.each([
    ['5.0.1.10.in-addr.arpa', ['a.web']],
    ['1.0.1.10.in-addr.arpa', ['gateway.web']],
    ['20.0.1.10.in-addr.arpa', ['my_db.web']],
    [`5.${'0.'.repeat(27)}0.0.d.f.ip6.arpa`, ['a.web']],
    ['99.0.1.10.in-addr.arpa', 'nameUnknown'],
    ['5.0.2.10.in-addr.arpa', 'foreign'],
    ['0.1.10.in-addr.arpa', 'foreign'],
    ['999.0.1.10.in-addr.arpa', 'foreign'],
  ])('answers PTR %s', (name, expected) => {
    expect(dataOf(name, 'PTR')).toEqual(expected);
  });

  it('finds the endpoint of an address, and sandboxes with an endpoint, also after changes', () => {
    const own = endpoint('e', ['10.1.0.9/24', 'fd00::9/64'], {
      sandbox: { netns: '/run/netns/e' },
    });
    const changing = new Zone(network, [own]);
    expect(changing.holderOf('fd00::9')).toBe(own);
    expect(changing.holderOf('10.1.0.8')).toBeUndefined();
    expect(changing.endpointsIn('/run/netns/e')).toHaveLength(1);
    changing.remove(own);
    expect(changing.holderOf('10.1.0.9')).toBeUndefined();
    expect(changing.endpointsIn('/run/netns/e')).toEqual([]);
  });

  describe('with endpoints that cannot serve', () => {
    const member = (name: string, host: number, more: object) =>
      endpoint(name, [`10.1.0.${host}/24`], { sandbox: { netns: name }, ...more });
    const mixed = new Zone(network, [
      member('api-1', 1, { service: 'api', aliases: ['pool'] }),
      member('api-2', 2, { service: 'api', aliases: ['pool', 'own'], unready: 'unhealthy' }),
      member('joined', 3, { aliases: ['api', 'pool'] }),
      member('db-1', 4, { service: 'db', aliases: ['twin'], unready: 'starting' }),
      member('twin', 5, { service: 'db', unready: 'starting' }),
      member('cache-1', 8, { service: 'cache', aliases: ['pair'], unready: 'paused' }),
      member('pair', 9, { service: 'cache', unready: 'stopping' }),
      member('old', 6, { unready: 'stopping' }),
      member('new', 7, { aliases: ['old'] }),
    ]);

    it.each([
      ['a service has those that can, and those with its name as an alias', 'api', [1, 3]],
      ['so has the list of its tasks', 'tasks.api', [1]],
      ['so has a shared alias', 'pool.web', [1, 3]],
      ['their own name resolves', 'api-2', [2]],
      ['so does an alias that no other has', 'own', [2]],
      ['a service without any has those that wait for their health check', 'db', [4, 5]],
      ['so has a shared name', 'twin', [4, 5]],
      ['a service without those still exists', 'cache', []],
      ['a shared name without those resolves to its holder', 'pair', [9]],
      ['a replacement takes over at once', 'old', [7]],
    ])('%s', (_, name, hosts) => {
      const records = hosts.map((host) => ({ type: 'A', data: `10.1.0.${host}` }));
      expect(mixed.answer({ name, type: 'A' })).toEqual({
        code: 'found',
        records,
        ...(hosts.length === 0 && { idle: 'unready' }),
      });
    });

    it('the first backend finds itself and its peers, so that its health check can pass', () => {
      expect(mixed.answer({ name: 'db', type: 'A' }, { asker: 'db-1' })).toMatchObject({
        records: [{ data: '10.1.0.4' }, { data: '10.1.0.5' }],
      });
    });
  });

  it('rotates the backends of a service', () => {
    expect(dataOf('shop', 'A', 1)).toEqual(['10.1.0.7', '10.1.0.6']);
  });
});

describe('a service with addresses', () => {
  const starting = { unready: 'starting', service: 'slow', sandbox: { netns: '/run/netns/s' } };
  const virtual = new Zone(
    network,
    [
      endpoint('one', ['10.1.0.5/24'], { aliases: ['single'] }),
      endpoint('b', ['10.1.0.6/24'], { service: 'shop' }),
      endpoint('c', ['10.1.0.7/24'], { service: 'shop' }),
      endpoint('s', ['10.1.0.8/24'], starting),
    ],
    [
      { name: 'shop', addresses: ['10.1.0.100', 'fd00::100'], serving: ['10.1.0.6'] },
      { name: 'single', addresses: ['10.1.0.101'], serving: ['10.1.0.5'] },
      { name: 'no_one', addresses: ['10.1.0.102'], serving: [] },
      { name: 'one', addresses: ['10.1.0.103'], serving: [] },
      { name: 'slow', addresses: ['10.1.0.104'], serving: [] },
    ],
  );
  const found = (name: string, type: string, asker?: string) => {
    const answer = virtual.answer({ name, type }, { asker });
    return answer.code === 'found' ? answer.records.map(({ data }) => data) : answer.code;
  };

  it.each([
    ['shop', 'A', ['10.1.0.100']],
    ['Shop.web.', 'AAAA', ['fd00::100']],
    ['single', 'A', ['10.1.0.101']],
    ['no_one', 'A', ['10.1.0.102']],
    ['one', 'A', ['10.1.0.5']],
    ['slow', 'A', ['10.1.0.104']],
    ['tasks.shop', 'A', ['10.1.0.6']],
    ['tasks.single.web', 'A', ['10.1.0.5']],
    ['tasks.no_one', 'A', []],
    ['100.0.1.10.in-addr.arpa', 'PTR', ['shop.web']],
  ])('%s %s', (name, type, expected) => {
    expect(found(name, type)).toEqual(expected);
  });

  it('lets a starting backend find itself while no other serves', () => {
    expect(found('slow', 'A', '/run/netns/s')).toEqual(['10.1.0.8']);
  });

  it('has no name and no reverse name after it is removed', () => {
    expect(found('102.0.1.10.in-addr.arpa', 'PTR')).toEqual(['no_one.web']);
    virtual.removeService('no_one');
    expect([found('no_one', 'A'), found('102.0.1.10.in-addr.arpa', 'PTR')]).toEqual([
      'absent',
      'nameUnknown',
    ]);
  });
});

describe('a container', () => {
  const member = (name: string, host: number, more: object = {}) =>
    endpoint(name, [`10.1.0.${host}/24`], { sandbox: { netns: name }, ...more });
  const given = { name: 'pay', aliases: [], service: 'pay_api' };
  const endpoints = [
    member('k1', 1, { service: 'kafka', aliases: ['pool'] }),
    member('k2', 2, { service: 'kafka', aliases: ['pool'] }),
    member('k3', 3, { service: 'kafka', unready: 'starting' }),
    member('pay', 4, { service: 'pay-api', given }),
    member('job', 5, { oneOffOf: 'kafka' }),
  ];
  const both = ['10.1.0.1', '10.1.0.2'];
  const services = [
    { name: 'kafka', addresses: ['10.1.0.100'], serving: both },
    { name: 'pool', addresses: ['10.1.0.101'], serving: both },
    { name: 'pay_api', addresses: ['10.1.0.102'], serving: ['10.1.0.4'] },
  ];
  const zones = { vip: new Zone(network, endpoints, services), dns: new Zone(network, endpoints) };
  const hostsOf = (answer: ZoneAnswer) =>
    answer.code === 'found' ? answer.records.map(({ data }) => Number(data.slice(7))) : answer.code;

  it.each([
    ['k2', 'kafka', [2, 1, 3]],
    ['k2', 'kafka.web', [2, 1, 3]],
    ['k2', 'pool', [2, 1]],
    ['k3', 'kafka', [3, 1, 2]],
    ['pay', 'pay_api', [4]],
  ])('%s gets its own address first for %s, and then the other backends', (asker, name, hosts) => {
    for (const each of Object.values(zones)) {
      const answer = (rotation: number) =>
        hostsOf(each.answer({ name, type: 'A' }, { asker, rotation }));
      expect(answer(0)).toEqual(hosts);
      expect(answer(1)[0]).toBe(hosts[0]);
    }
  });

  const links = Object.entries({ db: 'pay', kafka: 'k1', pool: 'pay', k2: 'gone' });
  const local = {
    network: 'shop_default',
    links: links.map(([alias, target]) => ({ alias, target })),
  };

  it.each([
    ['a service that it does not serve', 'pay_api', [102]],
    ['a name with Docker’s name of the network', 'K1.Shop_Default.', [1]],
    ['a name with Skein’s name of the network', 'k1.web', [1]],
    ['a link', 'db', [4]],
    ['a link with the network', 'db.shop_default', [4]],
    ['a link that hides another name', 'pool', [4]],
    ['a link from a service to one of its containers', 'kafka', [100]],
    ['a name whose link leads nowhere', 'k2', [2]],
    ['an unknown name of Docker’s network', 'nobody.shop_default', 'absent'],
  ])('resolves %s', (_, name, hosts) => {
    expect(hostsOf(zones.vip.answer({ name, type: 'A' }, { asker: 'job', local }))).toEqual(hosts);
  });

  it('gets reverse names with Docker’s name of the network', () => {
    expect(zones.vip.answer({ name: '1.0.1.10.in-addr.arpa', type: 'PTR' }, { local })).toEqual({
      code: 'found',
      records: [{ type: 'PTR', data: 'k1.shop_default' }],
    });
  });
});

it.each([
  [['h1'], ['10.1.0.3']],
  [
    ['h1', 'h2'],
    ['10.1.0.2', '10.1.0.3'],
  ],
])(
  'with %j drained, a service resolves to %j, and a container keeps its name',
  (drainedHosts, wanted) => {
    const backends = [1, 2].map((at) => ({
      name: `api-${at}`,
      aliases: [],
      service: 'api',
      host: `h${at}`,
      addresses: [`10.1.0.${at + 1}/24`],
    }));
    const zone = new Zone({ name: 'web', subnets: [], drainedHosts }, backends);
    const records = (addresses: string[]) => ({
      code: 'found',
      records: addresses.map((data) => ({ type: 'A', data })),
    });
    expect(zone.answer({ name: 'api', type: 'A' })).toEqual(records(wanted));
    expect(zone.answer({ name: 'api-1', type: 'A' })).toEqual(records(['10.1.0.2']));
  },
);
