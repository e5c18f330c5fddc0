// Whoever adds a route that writes must decide here whether an export has its setting.

import { expect, it } from '@jest/globals';
import { plannedOperations } from '../../../gateway/src/controllers/configuration.controller';
import { routes } from '../../../gateway/src/controllers/index';
import { type notExported } from './export';

/** The paths of the routes whose settings each line of the header stands for. */
const pathsLeftOut: Record<keyof typeof notExported, string[]> = {
  tokens: [
    '/access:remove',
    '/access/nats-credentials',
    '/tokens',
    '/tokens/{token}',
    '/join-tokens',
    '/join-tokens/{token}',
  ],
  alerts: ['/alerts', '/alerts/{alert}'],
  'encryption keys': [
    '/host-keys:rotate',
    '/managers:roll-out',
    '/cluster/replicas/{replica}:rotate-key',
  ],
  'hosts, managers and relays': [
    ...['/hosts/{host}', '/hosts/{host}:readmit', '/hosts/{host}:promote', '/hosts/{host}:demote'],
    ...['/hosts/{host}:start-relay', '/hosts/{host}:stop-relay'],
    ...['/managers', '/managers:set-layout', '/cluster/members', '/cluster/members/{member}'],
    ...['/cluster/members/{member}:promote', '/cluster/members/{member}:demote'],
  ],
  'excluded prefixes': ['/exclusions'],
  'store settings': ['/cluster/settings'],
  drains: ['/hosts/{host}:drain', '/hosts/{host}:undrain'],
  'endpoints, and what Compose and labels have set': [
    ...['/networks/{network}/endpoints', '/networks/{network}/endpoints:batch'],
    ...['/networks/{network}/endpoints/{endpoint}', '/networks/{network}/services/{service}:move'],
  ],
  'keys and leases': ['/kv/txn', '/leases', '/leases/{lease}', '/leases/{lease}:keepalive'],
};

/** These change single rules, and an export has all rules. */
const pathsOfRules = ['/networks/{network}/policy/rules'];

/** These routes check, repair or carry something, and leave no setting behind. */
const pathsOfActions = [
  ...['/addresses:audit', '/configuration:check', '/enrolments', '/explain:connect'],
  ...['/cluster/alarms', '/cluster/leader', '/cluster/tests', '/kv:compact'],
  ...['/cluster/replicas/{replica}:recover', '/cluster/replicas/{replica}:unlock'],
  ...['/alerts/{alert}:test', '/managers:backup-copy'],
  ...['/managers:access', '/managers:secrets', '/networks/{network}/forwards'],
  ...['', ':read', ':read-bytes', ':write', ':write-bytes'].map(
    (verb) => `/hosts/{host}/forwards/{forward}${verb}`,
  ),
];

it('every route that writes is used by apply, is named in the header, or sets nothing', () => {
  const others = routes.filter(
    ({ method, operation }) => method !== 'GET' && !plannedOperations.includes(operation),
  );
  const paths = new Set(others.map(({ path }) => path.replace('/v1', '')));
  const explained = [...Object.values(pathsLeftOut).flat(), ...pathsOfRules, ...pathsOfActions];
  expect([...paths].sort()).toEqual(explained.sort());
});
