// A member whose event loop is blocked while sending: each activity sends once, late, and suspicions still expire.

import { describe, expect, it } from '@jest/globals';
import { swimConfig } from './config';
import type { SwimEffects } from './contract';
import type { OpinionMessage } from './message';
import { seededRandom } from './random';
import { Swim } from './swim';

const meta = { bootId: 'boot', tags: {} };

function kindsSent({ send }: SwimEffects): string[] {
  const datagrams = send.filter(({ via }) => via === 'datagram');
  return datagrams.flatMap(({ messages }) => messages.map(({ kind }) => kind));
}

describe('a blocked member', () => {
  it('sends each activity once, still declares expired suspects dead, and continues afterwards', () => {
    const self = { name: 'a', address: '10.0.0.1:7946', meta };
    const swim = new Swim(swimConfig('lan', { silenceMs: Infinity }), self, seededRandom(3));
    swim.step({ kind: 'start', now: 0 });
    const others = ['b', 'c', 'd'].map((name, index): OpinionMessage => ({
      kind: 'alive',
      name,
      address: `10.0.0.${index + 2}:7946`,
      incarnation: 1,
      meta,
    }));
    const suspect: OpinionMessage = { kind: 'suspect', name: 'b', incarnation: 1, accuser: 'c' };
    const receive = { kind: 'receive' as const, from: '10.0.0.3:7946', via: 'datagram' as const };
    swim.step({ ...receive, now: 1, messages: [...others, suspect] });
    const sent: string[] = [];
    const events: string[] = [];
    let now = swim.wakeAtMs;
    for (; now < 20_000; now = swim.wakeAtMs) {
      const effects = swim.step({ kind: 'tick', now, isBlocked: true });
      sent.push(...kindsSent(effects));
      events.push(...effects.events.map(({ kind }) => kind));
    }
    expect(sent.filter((kind) => kind === 'ping')).toHaveLength(1);
    expect(events).not.toContain('memberSuspect');
    expect(events).not.toContain('localHealthChanged');
    expect(events).toContain('memberDead');

    const woken = swim.step({ kind: 'tick', now: 20_000 });
    // It asks helpers, finds that the probe has failed, and begins the next one.
    expect(kindsSent(woken)).toEqual(expect.arrayContaining(['pingReq', 'ping']));
    expect(woken.events.map(({ kind }) => kind)).toContain('localHealthChanged');
  });
});
