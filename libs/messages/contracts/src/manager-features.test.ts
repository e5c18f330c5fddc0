import { expect, it } from '@jest/globals';
import { SkeinError } from '@skein/errors';
import { needsOf } from './features';
import { demandOfManagers } from './manager-features';
import { keys } from './state-keys';

interface Manager {
  readonly member?: string;
  readonly agent?: { readonly version?: string; readonly features?: string[] };
}

const current = { member: '0.2.0', agent: { version: '0.2.0', features: ['policy'] } };

function outcome(h2: Manager, options: Parameters<typeof needsOf>[0], store?: 'etcd') {
  const managers: [string, Manager][] = Object.entries({ h1: current, h2 });
  const ask = async ({ verb }: { verb: string }, { key }: { key?: string }) =>
    verb === 'cluster-status'
      ? { store, members: managers.map(([id, { member }]) => ({ id, version: member })) }
      : {
          kvs: managers
            .filter(([id, { agent }]) => agent !== undefined && key === keys.host(id))
            .map(([, { agent }]) => ({ value: JSON.stringify(agent) })),
        };
  return demandOfManagers(needsOf(options), ask as never).then(
    () => 'accepted',
    (thrown: unknown) => SkeinError.from(thrown).toBody(),
  );
}

it.each<[string, Manager]>([
  ['runs a release that reports no features', { member: '0.1.0', agent: {} }],
  ['is older and has no agent', { member: '0.1.0' }],
  ['is older and down', { agent: {} }],
  ['is only half upgraded', { member: '0.2.0', agent: {} }],
])('refuses a policy while a manager %s', async (_, manager) => {
  expect(await outcome(manager, { policy: 'deny' })).toMatchObject({
    code: 'version_unsupported',
    message:
      'Manager h2 (0.1.0) lacks the feature policy, which is needed for --policy audit or deny: upgrade all managers to 0.2.0 first',
    facts: { feature: 'policy', managers: ['h2'] },
  });
});

it.each<[string, Manager]>([
  ['is up to date', current],
  ['is older, but has the feature', { member: '0.1.0', agent: { features: ['policy'] } }],
  ['lacks it only in its kernel', { member: '0.2.0', agent: { version: '0.2.0', features: [] } }],
  ['is down and has never had an agent', {}],
])('accepts a policy if the other manager %s', async (_, manager) => {
  expect(await outcome(manager, { policy: 'deny' })).toBe('accepted');
});

it('refuses discovery, which hosts may lack, while a manager lacks it', async () => {
  const older = { member: '0.1.0', agent: { features: ['policy'] } };
  expect(await outcome(older, { discovery: true })).toMatchObject({ code: 'version_unsupported' });
});

it('accepts options of every release, and those that are turned off', async () => {
  const options = { multicast: true, policy: 'allow', encrypted: false } as const;
  expect(await outcome({ member: '0.1.0', agent: { features: [] } }, options)).toBe('accepted');
});

it('does not take the members of an external etcd for managers', async () => {
  expect(await outcome({ member: '0.1.0' }, { policy: 'deny' }, 'etcd')).toBe('accepted');
});
