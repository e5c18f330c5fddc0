import { expect, it } from '@jest/globals';
import { closedPortFindings, faultFindings, type Path } from './peer-checks';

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
  const findings = closedPortFindings(pathsOf(paths), 4_790);
  expect(findings.flatMap(({ remedy }) => remedy)).toEqual(
    hosts.map((host) => ({ action: 'run', host, command: 'skein firewall open 4790/udp' })),
  );
});

it('a drain is one warning, with the containers that wait and the command that ends it', () => {
  const faults = [{ code: 'host_draining', message: 'These containers wait: db' }];
  expect(faultFindings('agent', { id: 'h4', faults, isDrained: true }, 'h1')).toMatchObject([
    {
      state: 'warning',
      detail: expect.stringMatching(/^is drained.*wait: db$/),
      remedy: [{ host: 'h1', command: 'skein host undrain h4' }],
    },
  ]);
});
