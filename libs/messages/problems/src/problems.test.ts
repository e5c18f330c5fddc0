import { expect, it } from '@jest/globals';
import { fault, faultProblems, report, reportedProblem } from './host-reports';
import { closedPortProblems, type Path } from './paths';
import { ofCluster, ofHost, raise } from './raise';
import { problemTable, rebootMs } from './table/table';

/** `a-b` works, and `a/b` carries nothing. */
const pathsOf = (text: string): Path[] =>
  text
    .split(' ')
    .map(([from = '', mark, to = '']) => ({ from, to, state: mark === '-' ? 'ok' : 'none' }));

it.each([
  ['a-b b-c', []],
  ['a-b a/c b/c c/a', ['c']],
  ['a/b a/c', ['a']],
  ['a/b a-c b-c', ['a', 'b']],
  ['a/b a/c a-d', ['a', 'b', 'c']],
])('with the paths %s, the port must be opened on %j', (paths, hosts) => {
  const problems = closedPortProblems(pathsOf(paths), 4_790);
  expect(problems.flatMap(({ remedy }) => remedy)).toEqual(
    hosts.map((host) => ({ action: 'run', host, command: 'skein firewall open 4790/udp' })),
  );
});

it('opens the ports of WireGuard that a host has chosen', () => {
  const dead = { from: 'h1', to: 'h2', state: 'none', path: 'encrypted' } as const;
  const [problem] = closedPortProblems([dead], undefined, () => 9_000);
  expect(problem?.remedy?.[0]).toMatchObject({ command: 'skein firewall open 9000/udp 9001/udp' });
});

it('a drain is one warning, with the containers that wait and the command that ends it', () => {
  const faults = [{ code: 'host_draining', message: 'These containers wait: db' }];
  expect(faultProblems({ id: 'h4', faults, isDraining: true })).toMatchObject([
    {
      severity: 'warning',
      detail: expect.stringMatching(/^is drained.*wait: db$/),
      remedy: [{ command: 'skein host undrain h4' }],
      patienceMs: rebootMs,
    },
  ]);
});

it('each taken port of a host is a problem with its own subject', () => {
  const faults = [80, 443].map((port) => ({ code: 'port_in_use', message: 'nginx', port }));
  expect(faultProblems({ id: 'h4', faults }).map(({ subject }) => subject)).toEqual([
    'h4:80',
    'h4:443',
  ]);
});

it('a wrong code or a missing value does not compile', () => {
  // @ts-expect-error The table has no such code.
  expect(() => raise('no_such_code', ofCluster, {})).toThrow();
  // @ts-expect-error The text needs `days`.
  expect(raise('backup_overdue', ofCluster, {}).detail).toContain('{days}');
  // @ts-expect-error The step needs `size`.
  expect(raise('store_full', ofCluster, {}).remedy).toHaveLength(1);
  // @ts-expect-error The code has cases, and one must be named.
  expect(raise('host_off', ofCluster, {}).detail).toBe('');
});

it('a value is never taken for a word of the table', () => {
  const values = { fault: 'HOST has no {fault}' };
  expect(raise('upkeep_failed', ofHost({ id: 'm1' }), values).detail).toBe(
    'its upkeep has failed: HOST has no {fault}',
  );
});

it('an agent sends the facts alone, and the registry adds the remedy once', () => {
  const sent = report('sidecar_left', { place: 'log on h1', owner: 'web' }, { network: 'shop' });
  const facts = 'log on h1 has no network: it used that of web, which has restarted since';
  expect(sent).toEqual({ code: 'sidecar_left', network: 'shop', detail: facts });
  expect(reportedProblem({ id: 'h1' }, sent).detail).toBe(`${facts}. Restart it too`);
});

it.each([
  [{ code: 'program_failed' }, 'program_failed'],
  [{ code: 'program_failed', endpoint: 'web' }, 'endpoint_failed'],
  [{ code: 'sandbox_not_found', endpoint: 'web' }, 'endpoint_failed'],
  [{ code: 'sandbox_not_found' }, 'host_fault'],
  [{ code: 'host_draining' }, 'start_failed'],
  [{ code: 'deadline_exceeded' }, 'host_not_following'],
  [{ code: 'constructor' }, 'host_fault'],
  [fault('save_failed', { content: 'its share', reason: 'ENOSPC' }), 'save_failed'],
])('the fault %j is the problem %s', (given, code) => {
  const faults = [{ message: 'refused', ...given }];
  expect(faultProblems({ id: 'h1', faults })).toMatchObject([{ code }]);
});

it('the table has each cause before the problems that follow from it', () => {
  const codes = Object.keys(problemTable);
  const misplaced = Object.entries(problemTable).flatMap(([code, kind]) =>
    [...(kind.follows ?? []), ...(kind.followsOnHost ?? [])]
      .filter((cause) => codes.indexOf(cause) > codes.indexOf(code))
      .map((cause) => `${code} follows from ${cause}`),
  );
  expect(misplaced).toEqual([]);
});
