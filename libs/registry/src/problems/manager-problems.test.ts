import { describe, expect, it } from '@jest/globals';
import type { Layout, ManagerView } from '@skein/contracts';
import { unregisteredProblems, versionProblems } from './host-problems';
import { backupProblems, layoutProblems, managerProblems } from './manager-problems';
import { storeProblems } from './store-problems';

const hostsOf = (count: number) =>
  Array.from({ length: count }, (_, at) => ({ id: `h${at + 1}`, state: 'up' as const }));
const managersOf = (count: number, first: Partial<ManagerView> = {}): ManagerView[] =>
  hostsOf(count).map(({ id }, at) => ({
    id,
    address: '',
    state: 'active',
    isUp: true,
    isCurrent: true,
    ...(at === 0 ? first : {}),
  }));

describe('the problems of managers', () => {
  it.each([
    [0, 3, {}, /^$/],
    [1, 2, {}, /^$/],
    [3, 1_000, {}, /^$/],
    [1, 1_000, {}, /→ skein host promote h2 → skein host promote h3$/],
    [2, 3, {}, /add a third → skein host promote h3$/],
    [2, 2, {}, /add a third$/],
    [3, 3, { isUp: false }, /^is down. Start it, or check it with `skein doctor`$/],
    [3, 3, { fault: 'disk full' }, /upkeep has failed: disk full$/],
    [3, 3, { fault: 'any text', faultCode: 'not_promoted' }, /skein host promote h1$/],
  ])('%i managers of %i hosts, the first with %j', (managers, hosts, first, expected) => {
    const problems = managerProblems({ managers: managersOf(managers, first) }, hostsOf(hosts));
    const texts = problems.map(({ detail, remedy = [] }) =>
      [detail, ...remedy.map((step) => 'command' in step && step.command)].join(' → '),
    );
    expect(texts.join('\n')).toMatch(expected);
  });
});

it.each([
  [[3, 1], 1, 7, ''],
  [[3, 2], 1, 7, 'for 2 days'],
  [[3, undefined], 1, 7, ''],
  [[3], 7, 7, ''],
  [[9], 7, 7, 'for 9 days'],
  [[3], 1, 0, ''],
])('backups that are %j days old, every %i days, %i kept: %j', (ages, every, keep, expected) => {
  const dayMs = 86_400_000;
  const managers = managersOf(ages.length).map((each, at) => {
    const age = ages[at];
    return { ...each, backupAt: age === undefined ? undefined : (100 - age) * dayMs };
  });
  const [found] = backupProblems(
    managers,
    { backupSchedule: { everyMs: every * dayMs, keep }, hasRecoveryKey: true },
    100 * dayMs,
  );
  expect(/for \d+ days/.exec(found?.detail ?? '')?.[0] ?? '').toBe(expected);
});

it('names a host that has not registered five minutes after its join', () => {
  const hosts = [0, 200_000].map((joinedAt, at) => ({ id: `h${at}`, joinedAt, joinToken: 't' }));
  expect(unregisteredProblems(hosts, 400_000)).toMatchObject([{ subject: 'h0' }]);
});

it('asks for new secrets while a removed manager has the present ones', () => {
  expect(managerProblems({ managers: [] }, [])).toEqual([]);
  expect(
    managerProblems({ managers: [], removed: [{ id: 'h1', removedAt: 0 }] }, []),
  ).toMatchObject([
    {
      severity: 'warning',
      detail: expect.stringMatching(/^h1, removed at .* has the cluster's secrets/),
      remedy: [{ command: 'skein cluster rotate-secrets --all' }],
    },
  ]);
});

const ofLayouts = (layouts: readonly (Layout | undefined)[], hosts: number, endpoints: number) =>
  layoutProblems(
    layouts.map((layout, at) => ({ id: `h${at + 1}`, layout })),
    Array.from({ length: hosts }, () => ({ endpoints })),
  );

it.each([
  [['combined', 'combined'], 100, 50],
  [['combined', undefined], 3, 1],
  [['separate', 'separate'], 5_000, 10],
  [[], 5_000, 10],
] as const)('says nothing about %j with %d hosts of %d endpoints', (layouts, hosts, endpoints) => {
  expect(ofLayouts(layouts, hosts, endpoints)).toEqual([]);
});

it.each([
  [['combined'], 101, 1, 'with 101 hosts and 101 endpoints, the cluster has outgrown'],
  [['separate', 'combined'], 3, 1_667, 'skein cluster layout separate'],
  [['combined', 'separate', 'combined'], 3, 1, 'is combined on h1, h3 and separate on h2'],
] as const)('warns about %j with %d hosts of %d endpoints', (layouts, hosts, endpoints, text) => {
  expect(ofLayouts(layouts, hosts, endpoints)).toMatchObject([
    { title: 'layout', severity: 'warning', detail: expect.stringContaining(text) },
  ]);
});

const detailsOf = (...versions: (string | undefined)[]): string[] =>
  versionProblems(versions.map((version, at) => ({ name: `h${at + 1}`, version }))).map(
    ({ detail }) => detail,
  );

it('says nothing while all hosts run the same version', () => {
  expect(detailsOf('0.2.0', '0.2.0')).toEqual([]);
  expect(detailsOf(undefined, undefined)).toEqual([]);
});

it('names the hosts that are behind, by their version', () => {
  expect(detailsOf('0.10.0', undefined, '0.9.0', undefined)).toEqual([
    'h2, h4 still run 0.1.0: upgrade to 0.10.0, the managers first',
    'h3 still runs 0.9.0: upgrade to 0.10.0, the managers first',
  ]);
});

describe('an alarm', () => {
  it('of a full store has the commands that end it', () => {
    const status = { members: [], bytes: 3 * 2 ** 20, quotaBytes: 2 ** 21 };
    expect(storeProblems({ ...status, alarms: [{ alarm: 'nospace' }] })).toMatchObject([
      {
        title: 'alarm nospace',
        severity: 'broken',
        remedy: [
          { command: 'skein cluster quota 6MiB' },
          { command: 'skein cluster alarms clear nospace' },
        ],
      },
    ]);
  });

  it('names the replica whose state differs', () => {
    const [problem] = storeProblems({ members: [], alarms: [{ alarm: 'corrupt', replica: 'm2' }] });
    expect(problem?.severity).toBe('broken');
    expect(problem?.detail).toMatch(/^the state of m2 .*clear corrupt --replica m2$/);
  });
});
