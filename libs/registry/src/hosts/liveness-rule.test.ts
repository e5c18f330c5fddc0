// Table of the rule that decides from heartbeats and gossip which hosts are down.

import { describe, expect, it } from '@jest/globals';
import { decideCut, type Observation, type ObservedHost } from './liveness-rule';

const now = 100_000;

function host(
  id: string,
  fields: Partial<ObservedHost> & { silentMs?: number } = {},
): ObservedHost {
  const { silentMs = 100, ...rest } = fields;
  return { id, state: 'up', lastHeardAt: now - silentMs, accuses: [], vouchesFor: [], ...rest };
}

function seen(hosts: ObservedHost[], fields: Partial<Observation> = {}): Observation {
  return { now, holdDownUntil: 0, hosts, cutsAt: [], ...fields };
}

const silent = { silentMs: 2_000 };
const accusing = (...accuses: string[]) => ({ accuses });
const suspecting = (...suspects: string[]) => ({ suspects });

const table: [string, Observation, string[]][] = [
  [
    'a silent host, reported dead by two hosts',
    seen([host('a', silent), host('b', accusing('a')), host('c', accusing('a'))]),
    ['a'],
  ],
  [
    'reported dead while its agent restarts',
    seen([host('a', { silentMs: 19_999, isStopping: true }), host('b', accusing('a'))]),
    [],
  ],
  [
    'reported dead, and its stopped agent has not returned',
    seen([host('a', { silentMs: 20_000, isStopping: true }), host('b', accusing('a'))]),
    ['a'],
  ],
  [
    'reported dead by one of two hosts',
    seen([host('a', silent), host('b', accusing('a')), host('c')]),
    [],
  ],
  [
    'reported dead by the only other host',
    seen([host('a', silent), host('b', accusing('a'))]),
    ['a'],
  ],
  ['silent, but not reported dead', seen([host('a', silent), host('b'), host('c')]), []],
  [
    'reported dead, but not silent',
    seen([host('a', { silentMs: 1_499 }), host('b', accusing('a')), host('c', accusing('a'))]),
    [],
  ],
  [
    'a report of a silent host does not count',
    seen([
      host('a', silent),
      host('b', { ...silent, ...accusing('a') }),
      host('c', accusing('a')),
      host('d'),
    ]),
    [],
  ],
  [
    'a report of a host that is down does not count',
    seen([
      host('a', silent),
      host('b', { state: 'down', accuses: ['a'] }),
      host('c', accusing('a')),
      host('d'),
    ]),
    [],
  ],
  [
    'a report of the host itself does not count',
    seen([host('a', { ...silent, accuses: ['a'] }), host('b'), host('c')]),
    [],
  ],
  [
    'suspected by two hosts, silent for long enough',
    seen([
      host('a', { silentMs: 3_500 }),
      host('b', suspecting('a')),
      host('c', suspecting('a')),
      host('d', { vouchesFor: ['a'] }),
    ]),
    ['a'],
  ],
  [
    'suspected by two hosts, not silent for long enough',
    seen([host('a', { silentMs: 3_499 }), host('b', suspecting('a')), host('c', suspecting('a'))]),
    [],
  ],
  [
    'suspected by as many hosts as report it alive',
    seen([
      host('a', { silentMs: 3_500 }),
      host('b', suspecting('a')),
      host('c', suspecting('a')),
      host('d', { vouchesFor: ['a'] }),
      host('e', { vouchesFor: ['a'] }),
    ]),
    [],
  ],
  [
    'suspected by one of two hosts',
    seen([host('a', { silentMs: 3_500 }), host('b', suspecting('a')), host('c')]),
    [],
  ],
  [
    'reported dead by one host and suspected by another',
    seen([host('a', { silentMs: 3_500 }), host('b', accusing('a')), host('c', suspecting('a'))]),
    ['a'],
  ],
  ['a single host, silent for long enough', seen([host('a', { silentMs: 10_000 })]), ['a']],
  ['a single host, not silent for long enough', seen([host('a', { silentMs: 9_999 })]), []],
  [
    'unknown to the other hosts, silent for long enough',
    seen([host('a', { silentMs: 10_000 }), host('b'), host('c', accusing('a'))]),
    ['a'],
  ],
  [
    'reported alive, silent for long',
    seen([host('a', { silentMs: 10_000 }), host('b', { vouchesFor: ['a'] }), host('c')]),
    [],
  ],
  ['already down', seen([host('a', { silentMs: 60_000, state: 'down' })]), []],
  [
    'hold-down',
    seen([host('a', silent), host('b', accusing('a'))], { holdDownUntil: now + 1 }),
    [],
  ],
  [
    'the limit was reached recently',
    seen([host('a', silent), host('b', accusing('a')), host('c', accusing('a'))], {
      cutsAt: [now - 9_999],
    }),
    [],
  ],
  [
    'the limit was reached longer ago',
    seen([host('a', silent), host('b', accusing('a')), host('c', accusing('a'))], {
      cutsAt: [now - 10_000],
    }),
    ['a'],
  ],
];

describe('liveness rule', () => {
  it.each(table)('%s', (_name, observation, down) => {
    const cut = decideCut(observation);
    expect(cut.down.map((each) => each.host)).toEqual(down);
  });

  it('marks at most half of the hosts as down at once, longest silent first', () => {
    const hosts = [
      host('a', { silentMs: 2_000 }),
      host('b', { silentMs: 4_000 }),
      host('c', { silentMs: 3_000 }),
      host('d', accusing('a', 'b', 'c')),
      host('e', accusing('a', 'b', 'c')),
    ];
    const cut = decideCut(seen(hosts));
    expect(cut.down.map((each) => each.host)).toEqual(['b', 'c']);
    expect(cut.postponed).toEqual(['a']);
  });

  it('returns the reason', () => {
    const hosts = [host('a', silent), host('c', accusing('a')), host('b', accusing('a'))];
    const [first] = decideCut(seen(hosts)).down;
    expect(first?.reason).toBe('no heartbeat for 2000 ms, reported dead by b, c');
  });
});
