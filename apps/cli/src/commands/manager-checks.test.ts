import { describe, expect, it } from '@jest/globals';
import type { ManagerView } from '@skein/contracts';
import { managerFindings } from './manager-checks';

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
    [1, 1_000, {}, /: skein host promote h2; skein host promote h3$/],
    [2, 3, {}, /add a third: skein host promote h3$/],
    [2, 2, {}, /skein host token create --manager$/],
    [3, 3, { isUp: false }, /skein host remove h1$/],
    [3, 3, { fault: 'disk full' }, /upkeep has failed: disk full$/],
  ])('%i managers of %i hosts, the first with %j', (managers, hosts, first, expected) => {
    const findings = managerFindings(managersOf(managers, first), hostsOf(hosts));
    expect(findings.map(({ detail }) => detail).join('\n')).toMatch(expected);
  });
});
