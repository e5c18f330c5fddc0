import { stripVTControlCharacters } from 'node:util';
import { expect, it } from '@jest/globals';
import { Output } from '@skein/cli-output';
import { startTestContract, type TestReport } from '@skein/contracts';
import { forTerminal } from '@skein/machine';
import { reportText, serverOf } from './traffic-check';

const isAccepted = (text: string): boolean =>
  startTestContract.request.safeParse({ command: 'c', outside: serverOf(text) }).success;

it.each([' Example.com:443', '192.0.2.7:80'])('takes the outside server %j', (text) => {
  expect(isAccepted(text)).toBe(true);
});

it.each(['example.com', 'https://example.com:443', '[2001:db8::1]:80'])(
  'says which form it expects instead of %j',
  (text) => expect(() => serverOf(text)).toThrow('expected HOST:PORT'),
);

it.each(['localhost:80', '127.0.0.1:80', '169.254.1.1:80', 'example.com:70000'])(
  'does not send to %j',
  (text) => expect(isAccepted(text)).toBe(false),
);

it('shows only the hosts with a problem in a large cluster', () => {
  const hosts = Array.from({ length: 200 }, (_, at): TestReport['hosts'][number] => ({
    name: `h${at + 1}`,
    checks: { clear: at === 6 ? 'failed' : 'passed' },
  }));
  const report: TestReport = {
    id: 'abcd1234',
    state: 'done',
    steps: { done: 2, total: 2 },
    ok: false,
    hosts,
    elapsedMs: 12_340,
    pairs: { tested: 1_000, total: 19_900 },
    leftovers: [],
    findings: [{ result: 'failed', hosts: ['h7'], checks: ['clear'], detail: 'open the port' }],
  };
  const text = stripVTControlCharacters(forTerminal(reportText(report, new Output(false))));
  expect(text.split('\n')).toEqual([
    'HOST  CLEAR',
    'h7    failed',
    '',
    '✘ h7 (clear): open the port',
    '✘ 199 passed, 1 failed; 1000 of 19900 pairs of hosts; 12.3 s',
  ]);
});
