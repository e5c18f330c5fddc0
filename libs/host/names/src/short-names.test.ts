import { expect, it } from '@jest/globals';
import { lookUp } from './view';
import { Zone } from './zone';
import type { NamedEndpoint } from './zone-index';

/** The last byte of its address is its number. Its sandbox has its name. */
function container(number: number, name: string, more: Partial<NamedEndpoint> = {}): NamedEndpoint {
  return {
    name,
    aliases: [],
    addresses: [`10.0.0.${number}/24`],
    sandbox: { netns: name },
    ...more,
  };
}

const ofProject = (number: number, service: string, project: string, user: string) =>
  container(number, `${project}_${service}_1.user-${user}`, {
    user,
    service: `${service}.${project}.user-${user}`,
  });

const zone = (name: string, endpoints: NamedEndpoint[]): Zone =>
  new Zone({ name, subnets: [{ cidr: '10.0.0.0/24', gateway: '10.0.0.1' }] }, endpoints);

const web = zone('dev', [
  container(2, 'proxy'),
  ofProject(3, 'app', 'shop', 'alice'),
  ofProject(4, 'db', 'shop', 'alice'),
  ofProject(5, 'app', 'shop', 'bob'),
  ofProject(6, 'cache', 'blog', 'alice'),
  container(7, 'go.user-alice', { user: 'alice' }),
  container(8, 'twice.user-alice', { user: 'alice' }),
]);
const inner = zone('inner', [
  container(20, 'db'),
  container(21, 'twice.user-bob', { user: 'bob' }),
]);

it.each([
  ['proxy', 'app', 'forward'],
  ['proxy', 'app.skein.internal', 'nameUnknown'],
  ['proxy', 'app.shop.user-bob', '10.0.0.5'],
  ['proxy', 'db', '10.0.0.20'],
  ['proxy', 'go', 'forward'],
  ['go.user-alice', 'cache', '10.0.0.6'],
  ['proxy', 'go.dev', 'forward'],
  ['proxy', 'app.shop', 'forward'],
  ['proxy', 'twice', 'forward'],
  ['shop_app_1.user-alice', 'db', '10.0.0.4'],
  ['shop_app_1.user-alice', 'db.dev', '10.0.0.4'],
  ['shop_app_1.user-alice', 'cache', '10.0.0.6'],
  ['shop_app_1.user-alice', 'cache.blog', '10.0.0.6'],
  ['shop_app_1.user-alice', 'proxy', '10.0.0.2'],
  ['shop_app_1.user-bob', 'app', '10.0.0.5'],
  ['shop_app_1.user-bob', 'cache', 'forward'],
  ['shop_app_1.user-bob', 'go.user-alice', '10.0.0.7'],
])('%s finds %s at %s', (asker, name, expected) => {
  const answer = lookUp(
    { name, type: 'A' },
    { home: web, others: [inner], forwards: true, asker },
    0,
  );
  const found = answer.code === 'unserved' ? answer.vacant : answer;
  expect(found?.code === 'found' ? found.records[0]?.data : found?.code).toBe(expected);
});
