// Which opinion takes precedence: a table of all pairs of a member's state at incarnation 5 and a new opinion.

import { describe, expect, it } from '@jest/globals';
import { swimConfig } from './config';
import type { SwimEvent } from './contract';
import type { MemberState } from './member';
import type { OpinionMessage } from './message';
import { seededRandom } from './random';
import { Swim } from './swim';

const address = '10.0.0.2:7946';
const meta = { bootId: 'boot', tags: {} };

function said(kind: 'alive' | 'suspect' | 'dead' | 'left', incarnation: number): OpinionMessage {
  if (kind === 'alive') return { kind, name: 'b', address, incarnation, meta };
  if (kind === 'left') return { kind: 'dead', name: 'b', incarnation, accuser: 'b' };
  return { kind, name: 'b', incarnation, accuser: 'c' };
}

function member(config = swimConfig('lan')): Swim {
  const self = { name: 'a', address: '10.0.0.1:7946', meta };
  const swim = new Swim(config, self, seededRandom(1));
  swim.step({ kind: 'start', now: 0 });
  return swim;
}

function hear(swim: Swim, now: number, messages: readonly OpinionMessage[]): readonly SwimEvent[] {
  return swim.step({ kind: 'receive', now, from: address, via: 'datagram', messages }).events;
}

/** The state of b in a's table, after `held` at 5 and then `next`. */
function after(held: MemberState, next: OpinionMessage): string {
  const swim = member();
  hear(swim, 1, [said('alive', 5), ...(held === 'alive' ? [] : [said(held, 5)])]);
  hear(swim, 2, [next]);
  const b = swim.members().find(({ name }) => name === 'b');
  return `${b?.state}@${b?.incarnation}`;
}

describe('an opinion', () => {
  it.each<[MemberState, OpinionMessage['kind'] | 'left', string, string, string]>([
    // state at incarnation 5, new opinion, result if that is at 4, at 5, at 6
    ['alive', 'alive', 'alive@5', 'alive@5', 'alive@6'],
    ['alive', 'suspect', 'alive@5', 'suspect@5', 'suspect@6'],
    ['alive', 'dead', 'alive@5', 'dead@5', 'dead@6'],
    ['alive', 'left', 'alive@5', 'left@5', 'left@6'],
    ['suspect', 'alive', 'suspect@5', 'suspect@5', 'alive@6'],
    ['suspect', 'suspect', 'suspect@5', 'suspect@5', 'suspect@6'],
    ['suspect', 'dead', 'suspect@5', 'dead@5', 'dead@6'],
    ['suspect', 'left', 'suspect@5', 'left@5', 'left@6'],
    ['dead', 'alive', 'dead@5', 'dead@5', 'alive@6'],
    ['dead', 'suspect', 'dead@5', 'dead@5', 'dead@5'],
    ['dead', 'dead', 'dead@5', 'dead@5', 'dead@5'],
    ['left', 'alive', 'left@5', 'left@5', 'alive@6'],
    ['left', 'suspect', 'left@5', 'left@5', 'left@5'],
    ['left', 'dead', 'left@5', 'left@5', 'left@5'],
  ])('%s, then %s: at a lower, the same and a higher incarnation', (held, kind, ...wanted) => {
    expect([4, 5, 6].map((incarnation) => after(held, said(kind, incarnation)))).toEqual(wanted);
  });

  it.each([
    { kind: 'suspect' as const, incarnation: 1, now: 2 },
    { kind: 'suspect' as const, incarnation: 7, now: 8 },
    { kind: 'dead' as const, incarnation: 1, now: 2 },
    { kind: 'dead' as const, incarnation: 7, now: 8 },
  ])(
    'about the member itself, $kind@$incarnation, is refuted with a higher incarnation',
    ({ kind, incarnation, now }) => {
      const swim = member();
      const events = hear(swim, 1, [{ kind, name: 'a', incarnation, accuser: 'c' }]);
      expect(events).toContainEqual({ kind: 'refuted', incarnation: now, accuser: 'c' });
      expect(swim.self).toMatchObject({ incarnation: now, state: 'alive' });
      expect(swim.localHealth).toBe(1);
    },
  );

  it('about the member itself with a lower incarnation needs no refutation', () => {
    const swim = member();
    hear(swim, 1, [{ kind: 'suspect', name: 'a', incarnation: 4, accuser: 'c' }]);
    const events = hear(swim, 2, [{ kind: 'suspect', name: 'a', incarnation: 4, accuser: 'd' }]);
    expect(events).toEqual([]);
    expect(swim.self.incarnation).toBe(5);
  });
});

describe('a failed probe', () => {
  /** Local health of a after a failed probe of `b`, with this many helpers and nacks. */
  function healthAfter(helpers: number, nacks: number): number {
    const swim = member(swimConfig('lan', { streamFallback: false }));
    const names = Array.from({ length: helpers }, (_, index) => `h${index}`);
    const helper = (name: string): OpinionMessage => ({
      kind: 'alive',
      name,
      address: `10.0.1.${name.slice(1)}:7946`,
      incarnation: 1,
      meta,
    });
    hear(swim, 1, [said('alive', 1), ...names.map(helper)]);
    for (let now = swim.wakeAtMs; ; now = swim.wakeAtMs) {
      const { send, events } = swim.step({ kind: 'tick', now });
      if (events.some(({ kind }) => kind === 'memberSuspect')) return swim.localHealth;
      const asked = send.filter(({ messages }) => messages[0]?.kind === 'pingReq');
      for (const { to, messages } of asked.slice(0, nacks)) {
        const [request] = messages;
        const seq = request?.kind === 'pingReq' ? request.seq : 0;
        swim.step({
          kind: 'receive',
          now,
          from: to,
          via: 'datagram',
          messages: [{ kind: 'nack', seq }],
        });
      }
    }
  }

  it.each([
    { helpers: 0, nacks: 0, costs: 1 },
    { helpers: 2, nacks: 2, costs: 0 },
    { helpers: 2, nacks: 0, costs: 2 },
    { helpers: 3, nacks: 3, costs: 0 },
    { helpers: 3, nacks: 2, costs: 1 },
    { helpers: 3, nacks: 1, costs: 2 },
    { helpers: 3, nacks: 0, costs: 3 },
    { helpers: 6, nacks: 0, costs: 3 },
  ])('with $helpers helpers and $nacks nacks changes local health by $costs', (row) => {
    expect(healthAfter(row.helpers, row.nacks)).toBe(row.costs);
  });
});
