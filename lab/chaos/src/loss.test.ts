// Which pings count as lost, which answers are wrong, and which losses are allowed.

import { describe, expect, it } from '@jest/globals';
import { Ledger, type AttachedEndpoint } from './ledger';
import { LossChecker } from './loss';
import { overlapping } from './history-audit';
import type { Outcome } from './probe-protocol';
import { FaultHistory } from './fault-history';
import { nowMs } from './clock';

const hosts = ['h1', 'h2'];
let number = 0;

function endpointOn(host: string, change: Partial<AttachedEndpoint> = {}): AttachedEndpoint {
  number += 1;
  const at = nowMs();
  const addresses = [`10.81.1.${number}/28`];
  const who = { id: `e${number}`, name: `n${number}`, networkId: 'n', network: 'small', host };
  return { ...who, addresses, sandbox: `s${number}`, sentAt: at, answeredAt: at, ...change };
}

function judged(arrange: (faultHistory: FaultHistory, ledger: Ledger) => void, outcome: Outcome) {
  const faultHistory = new FaultHistory([]);
  const ledger = new Ledger(faultHistory);
  const checker = new LossChecker(ledger, faultHistory, nowMs());
  const [from, to] = [endpointOn('h1'), endpointOn('h2')];
  ledger.attached(from, [], true, hosts);
  ledger.attached(to, [], true, hosts);
  arrange(faultHistory, ledger);
  const sentAt = nowMs() + 1;
  checker.take([[from.id, to.id, '10.81.1.2', sentAt, outcome]]);
  checker.check(sentAt + 10_000);
  const { losses, wrongAnswers } = checker;
  return { lost: losses.length, wrong: wrongAnswers.length };
}

describe('a ping between live containers', () => {
  it('counts as lost on undisturbed hosts, even if an agent has a fault', () => {
    expect(judged(() => undefined, 'answered')).toEqual({ lost: 0, wrong: 0 });
    expect(judged(() => undefined, 'lost')).toEqual({ lost: 1, wrong: 0 });
    expect(judged((faultHistory) => faultHistory.processFault('agent-h2'), 'lost')).toEqual({
      lost: 1,
      wrong: 0,
    });
  });

  it('may be lost while the underlay of a host is cut, or after a detach was sent', () => {
    expect(judged((faultHistory) => faultHistory.disturb('h2'), 'lost')).toEqual({
      lost: 0,
      wrong: 0,
    });
    const detach = (_: FaultHistory, ledger: Ledger) => {
      for (const held of ledger.held) held.detachSentAt = nowMs();
    };
    expect(judged(detach, 'lost')).toEqual({ lost: 0, wrong: 0 });
  });

  it('must be answered only by the holder of the address', () => {
    expect(judged(() => undefined, 'other')).toEqual({ lost: 0, wrong: 1 });
    expect(judged(() => undefined, 'twice')).toEqual({ lost: 0, wrong: 1 });
  });
});

describe('an address', () => {
  it('must not be given to a second endpoint while the first holds it, unless it may have been reclaimed', () => {
    const given = (network: string, hasFault: boolean) => {
      const faultHistory = new FaultHistory([]);
      const ledger = new Ledger(faultHistory);
      const addresses = ['10.81.3.4/27'];
      ledger.attached(endpointOn('h1', { network, addresses }), [], true, hosts);
      if (hasFault) faultHistory.processFault('agent-h1');
      ledger.attached(endpointOn('h2', { network, addresses }), [], true, hosts);
      return ledger.violations.length;
    };
    expect(given('small', false)).toBe(1);
    expect(given('small', true)).toBe(1);
    expect(given('fenced', false)).toBe(1);
    expect(given('fenced', true)).toBe(0);
  });

  it('must not have overlapping holders in its history', () => {
    const holding = (sinceRevision: number, untilRevision?: number) =>
      ({ sinceRevision, untilRevision, endpointName: 'x' }) as Parameters<typeof overlapping>[0][0];
    expect(overlapping([holding(5, 9), holding(1, 5), holding(9)], 'a')).toEqual([]);
    expect(overlapping([holding(1, 6), holding(5)], 'a')).toHaveLength(1);
    expect(overlapping([holding(1), holding(5)], 'a')).toHaveLength(1);
  });
});
