import { expect, it } from '@jest/globals';
import { matches, parseSelector, projectNameOf, refusedLabel, userLabel } from '@skein/share';
import * as fc from 'fast-check';
import { endpointNames } from '../containers/container-names';
import { confinedLabels, fullName } from './confinement';

const alice = {
  user: 'alice',
  uid: 1_000,
  networks: ['web'],
  ports: [8_443, 8_444],
  limit: 32,
  since: 0,
};
const ofShop = { 'com.docker.compose.project': 'shop', 'com.docker.compose.service': 'db' };

function endpointOf(name: string, labels: Record<string, string>) {
  const confined = { name: fullName(name, alice), labels: confinedLabels(labels, alice) };
  return { name: 'ep-1', ...endpointNames(confined).names };
}

it("leaves a user no name, service or project outside the user's domain", async () => {
  const keys = fc.constantFrom(
    ...['project', 'service', 'version', 'oneoff'].map((key) => `com.docker.compose.${key}`),
    ...['com.docker.swarm.service.name', 'com.docker.stack.namespace', 'COM.docker.swarm.x'],
    ...[userLabel, ' Skein.User', 'skein.apart', 'skein.copy', 'skein.short_names'],
  );
  const texts = fc.oneof(
    fc.constantFrom('db', 'db.x', 'bob', 'True', 'x'.repeat(300)),
    fc.string(),
  );
  const labels = fc.dictionary(
    fc.oneof(
      keys,
      fc.string().map((end) => `skein.${end}`),
    ),
    texts,
    { maxKeys: 60 },
  );
  const property = fc.property(texts, labels, (name, given) => {
    const endpoint = endpointOf(name, given);
    expect(endpoint.name).toMatch(/^ep-1$|\.user-alice$/);
    expect(endpoint.service ?? '.user-alice').toMatch(/\.user-alice$/);
    expect(projectNameOf(endpoint) ?? '-user-alice').toMatch(/-user-alice$/);
    const ofSkein = Object.keys(endpoint.labels).filter((key) => key.startsWith('skein.'));
    expect(ofSkein.filter((key) => key !== refusedLabel)).toEqual([userLabel]);
    expect(endpoint.labels[userLabel]).toBe('alice');
  });
  await fc.assert(property, { seed: 1, numRuns: 1_000 });
});

it.each([
  ['service=db', false],
  ['name=shop_db_1', false],
  ['project=shop', false],
  ['label:tier=data', false],
  ['label:com.docker.compose.project', false],
  ['user=bob', false],
  ['any', true],
  ['user=alice', true],
  ['user=alice,label:tier=data', true],
  ['service=db.shop.user-alice', true],
  ['project=shop-user-alice', true],
])("lets the selector %s match a user's container: %s", (selector, isMatch) => {
  const endpoint = endpointOf('shop_db_1', { ...ofShop, tier: 'data', [userLabel]: 'bob' });
  expect(matches(parseSelector(selector, 'from'), endpoint)).toBe(isMatch);
});

it.each([
  ['skein.publish', '8443:80', true],
  ['skein.publish', '8443-8444:80-81/udp', true],
  ['SKEIN.Publish ', '443:80', false],
  ['skein.publish', '8443-8445:80-82', false],
  ['skein.publish', '8443:80,80', false],
  ['skein.publish', 'x', false],
  ['skein.allow-address', '10.0.0.9', false],
  ['skein.alias.db.address', 'true', false],
  ['skein.service.check', 'tcp:80', true],
])('keeps the label %s=%s: %s', (key, value, isKept) => {
  const labels = confinedLabels({ [key]: value }, alice);
  expect(Object.keys(labels).sort()).toEqual([isKept ? key : refusedLabel, userLabel].sort());
});
