import { expect, it } from '@jest/globals';
import { pairsOf } from './test-plan';
import { judgePaths, summarize, type Path } from './verdicts';

type Fault = (from: string, to: string) => Partial<Path>;

function judge(length: number, fault: Fault) {
  const ends = Array.from({ length }, (_, at) => ({
    name: `h${at + 1}`,
    vxlanPort: 4_789,
    tunnelPort: 51_830,
    underlayMtu: 1_500,
  }));
  const paths = pairsOf(ends).map(([from, to]): Path => ({
    from,
    to,
    via: 'vxlan',
    isLost: false,
    ...fault(from.name, to.name),
  }));
  const names = ends.map(({ name }) => name);
  return summarize(names, judgePaths('clear', paths));
}

const touches = (host: string, ...ends: string[]): boolean => ends.includes(host);
const faults: [string, Fault, RegExp][] = [
  ['a closed VXLAN port', (_, to) => ({ isLost: to === 'h2' }), /arrive at h2 .*4789\/udp .*on h2/],
  [
    'blocked outgoing packets',
    (from) => ({ isLost: from === 'h2' }),
    /pass between h2 and .*4789\/udp/,
  ],
  [
    'a closed WireGuard port',
    (...ends) => ({ via: 'tunnel', isLost: touches('h2', ...ends) }),
    /pass between h2 and .*51830\/udp and 51831\/udp/,
  ],
  [
    'a small MTU',
    (...ends) => (touches('h2', ...ends) ? { carriedMtu: 1_400 } : {}),
    /MTU of 1400, but Skein assumes 1500.*SKEIN_UNDERLAY_MTU=1400 .* on h2/,
  ],
];

it.each([3, 200].flatMap((length) => faults.map((fault) => [length, ...fault] as const)))(
  'names the one host of %i that has %s',
  (length, _, fault, text) => {
    const { ok, hosts, findings } = judge(length, fault);
    expect(findings).toEqual([
      { result: 'failed', hosts: ['h2'], checks: ['clear'], detail: expect.stringMatching(text) },
    ]);
    expect(hosts.filter(({ checks }) => checks.clear === 'passed')).toHaveLength(length - 1);
    expect(ok).toBe(false);
  },
);

it('passes 200 healthy hosts without a finding', () => {
  expect(judge(200, () => ({}))).toMatchObject({ ok: true, findings: [] });
});

it('names the receiver of two hosts, and does not pass the other', () => {
  expect(judge(2, (_, to) => ({ isLost: to === 'h2' })).hosts).toEqual([
    { name: 'h1', checks: { clear: 'skipped' } },
    { name: 'h2', checks: { clear: 'failed' } },
  ]);
});

it('names both ends of a single path with a small MTU', () => {
  const { findings } = judge(3, (...ends) => (ends.includes('h2') ? {} : { carriedMtu: 1_400 }));
  const detail = expect.stringContaining('on h1 and h3');
  expect(findings).toMatchObject([{ hosts: ['h1', 'h3'], detail }]);
});

it('passes no host if all paths are lost', () => {
  const { hosts } = judge(200, () => ({ isLost: true }));
  expect(hosts.filter(({ checks }) => checks.clear === 'passed')).toEqual([]);
});

it('is not ok if everything was skipped, and lists hosts with the same reason together', () => {
  const skipped = { check: 'clear', result: 'skipped', detail: 'old' } as const;
  const outcomes = ['h1', 'h2'].map((host) => ({ ...skipped, host }));
  expect(summarize(['h1', 'h2'], outcomes)).toMatchObject({
    ok: false,
    findings: [{ hosts: ['h1', 'h2'], detail: 'old' }],
  });
});
