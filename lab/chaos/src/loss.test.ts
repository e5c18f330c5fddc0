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
  const when = { revision: number, sentAt: at, answeredAt: at };
  return { ...who, ...when, addresses, sandbox: `s${number}`, ...change };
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

describe('the hosts that must have an endpoint', () => {
  /** The answers arrive in this order. Returns the hosts for each. */
  function promised(
    ...answers: { host: string; revision: number; behind?: string[]; isUsable?: boolean }[]
  ): string[] {
    const ledger = new Ledger(new FaultHistory([]));
    return answers
      .map(({ host, revision, behind = [], isUsable = true }) =>
        ledger.attached(endpointOn(host, { revision }), behind, isUsable, hosts),
      )
      .map((held) => [...held.promised.keys()].sort().join(' '));
  }

  it('are all hosts of the network, in whichever order the answers arrive', () => {
    const [first, second] = [
      { host: 'h1', revision: 1 },
      { host: 'h2', revision: 2 },
    ];
    expect(promised(first, second)).toEqual(['h1 h2', 'h1 h2']);
    expect(promised(second, first)).toEqual(['h1 h2', 'h1 h2']);
  });

  it('include a host that was behind only after it has confirmed a later commit', () => {
    const slow = { host: 'h1', revision: 2, behind: ['h1'] };
    expect(promised(slow, { host: 'h2', revision: 1 })).toEqual(['h2', 'h2']);
    expect(promised(slow, { host: 'h2', revision: 3 })).toEqual(['h1 h2', 'h1 h2']);
  });

  it('are none if its own host could not plug it in', () => {
    const failed = { host: 'h1', revision: 1, isUsable: false };
    expect(promised(failed, { host: 'h2', revision: 2 })).toEqual(['', 'h2']);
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
