import { describe, expect, it } from '@jest/globals';
import type { ManagerView } from '@skein/contracts';
import { createCertificateAuthority } from '@skein/authority';
import {
  authorityFindings,
  unregisteredFindings,
  backupFindings,
  managerFindings,
  removedManagerFindings,
} from './manager-checks';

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

describe("doctor's findings about managers", () => {
  it.each([
    [0, 3, {}, /^$/],
    [1, 2, {}, /^$/],
    [3, 1_000, {}, /^$/],
    [1, 1_000, {}, /→ skein host promote h2 → skein host promote h3$/],
    [2, 3, {}, /add a third → skein host promote h3$/],
    [2, 2, {}, /add a third$/],
    [3, 3, { isUp: false }, /skein host remove h1$/],
    [3, 3, { fault: 'disk full' }, /upkeep has failed: disk full$/],
    [3, 3, { fault: 'any text', faultCode: 'not_promoted' }, /skein host promote h1$/],
  ])('%i managers of %i hosts, the first with %j', (managers, hosts, first, expected) => {
    const findings = managerFindings(managersOf(managers, first), hostsOf(hosts));
    const texts = findings.map(({ detail, remedy = [] }) =>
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
  const [found] = backupFindings(managers, { everyMs: every * dayMs, keep }, 100 * dayMs);
  expect(/for \d+ days/.exec(found?.detail ?? '')?.[0] ?? '').toBe(expected);
});

it.each([
  [3_280, []],
  [3_290, [{ state: 'warning', remedy: [{ command: 'skein cluster rotate-secrets --all' }] }]],
  [3_651, [{ state: 'broken', remedy: [{ command: 'skein cluster renew-authority' }] }]],
])('tells of an authority that is %d days old', async (days, findings) => {
  const { certificate } = await createCertificateAuthority(1_800_000_000_000);
  const nowMs = 1_800_000_000_000 + days * 86_400_000;
  expect(authorityFindings(certificate, nowMs)).toMatchObject(findings);
  const { certificate: next } = await createCertificateAuthority(nowMs);
  expect(authorityFindings(certificate + next, nowMs)).toEqual([]);
});

it('names a host that has not registered five minutes after its join', () => {
  const hosts = [0, 200_000].map((joinedAt, at) => ({ id: `h${at}`, joinedAt, joinToken: 't' }));
  expect(unregisteredFindings(hosts, 400_000)).toMatchObject([{ check: 'host h0' }]);
});

it('asks for new secrets while a removed manager has the present ones', () => {
  expect(removedManagerFindings(undefined)).toEqual([]);
  expect(removedManagerFindings([{ id: 'h1', removedAt: 0 }])).toMatchObject([
    {
      state: 'warning',
      detail: expect.stringMatching(/^h1, removed at .* has the cluster's secrets/),
      remedy: [{ command: 'skein cluster rotate-secrets --all' }],
    },
  ]);
});
