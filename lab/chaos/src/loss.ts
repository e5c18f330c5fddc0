// Checks the probes: which had to be answered, which of those were lost, and which got a wrong answer. A probe must be answered if both
// sandboxes are live, both hosts have rows for each other, and neither host's data plane was disturbed.

import type { Impostor } from './prober';
import type { Probe } from './probe-protocol';
import type { Held, Ledger } from './ledger';
import { policyOf } from './plan';
import type { FaultHistory } from './fault-history';

/** The longest time until everything that affects a probe is known. */
const verdictMs = 5_000;

export interface ClassCount {
  sent: number;
  answered: number;
  lost: number;
}

export type PairClass =
  | 'same host, IPv4'
  | 'same host, IPv6'
  | 'two hosts, IPv4'
  | 'two hosts, IPv6'
  | 'fenced, leases sure'
  | 'fenced, leases in doubt'
  | 'without a promise';

export const counted: readonly PairClass[] = [
  'same host, IPv4',
  'same host, IPv6',
  'two hosts, IPv4',
  'two hosts, IPv6',
  'fenced, leases sure',
];

export class LossChecker {
  readonly classes = new Map<PairClass, ClassCount>();
  readonly losses: string[] = [];
  /** When the first of the lost pings was sent. */
  firstLossAt: number | undefined;
  readonly wrongAnswers: string[] = [];
  /** Wrong answers at hosts that need not know the current rows yet. */
  strayAnswers = 0;
  readonly #waiting: Probe[] = [];

  constructor(
    private readonly ledger: Ledger,
    private readonly faultHistory: FaultHistory,
    private readonly begunAt: number,
  ) {}

  take(probes: readonly Probe[]): void {
    this.#waiting.push(...probes);
  }

  /** Checks the probes that are old enough for all relevant events to be known. */
  check(now: number): void {
    const ready = this.#waiting.filter((probe) => now - probe[3] >= verdictMs);
    if (ready.length === 0) return;
    const later = this.#waiting.filter((probe) => now - probe[3] < verdictMs);
    this.#waiting.splice(0, this.#waiting.length, ...later);
    for (const probe of ready) this.#checkOne(probe);
  }

  impostor({ address, sender, holder, receiver, at }: Impostor): void {
    const [other, observer] = [this.ledger.find(holder), this.ledger.find(receiver)];
    if (other === undefined || observer === undefined) return;
    const isPromised = (other.promised.get(observer.host) ?? Infinity) <= at;
    if (!isPromised) {
      this.strayAnswers += 1;
      return;
    }
    const who = this.ledger.find(sender)?.name ?? sender;
    this.wrongAnswers.push(
      `${observer.name} on ${observer.host} received a message from ${who} with the address ${address} of ${other.name} (${this.#at(at)})`,
    );
  }

  #checkOne([fromId, toId, address, sentAt, outcome, by]: Probe): void {
    const [from, to] = [this.ledger.find(fromId), this.ledger.find(toId)];
    if (from === undefined || to === undefined) return;
    const kind = this.#classOf(from, to, address, sentAt);
    const count = this.classes.get(kind) ?? { sent: 0, answered: 0, lost: 0 };
    this.classes.set(kind, count);
    count.sent += 1;
    if (outcome === 'answered') count.answered += 1;
    else count.lost += 1;
    if (outcome === 'answered') return;
    const pair = `${from.name} on ${from.host} → ${to.name} on ${to.host}, ${address} of ${to.network}`;
    const when = this.#at(sentAt);
    if (outcome === 'other' || outcome === 'twice') {
      if (kind === 'without a promise') this.strayAnswers += 1;
      else this.wrongAnswers.push(`${pair}: answered ${outcome} ${by ?? ''} (${when})`);
    } else if (counted.includes(kind)) {
      const newer = from.answeredAt > to.answeredAt ? from : to;
      const age = `${sentAt - newer.answeredAt} ms after the attach of ${newer.name}`;
      this.losses.push(`${pair}: ${outcome} (${when}, ${age})`);
      this.firstLossAt = Math.min(this.firstLossAt ?? sentAt, sentAt);
    }
  }

  #classOf(from: Held, to: Held, address: string, sentAt: number): PairClass {
    const until = sentAt + verdictMs;
    const stands = (one: Held) =>
      one.endedAt > until && (one.detachSentAt === undefined || one.detachSentAt > until);
    const knows = (host: string, one: Held) => (one.promised.get(host) ?? Infinity) <= sentAt;
    const isSure =
      [from, to].every(stands) &&
      [from.host, to.host].every((host) => knows(host, from) && knows(host, to)) &&
      ![from.host, to.host].some((host) => this.faultHistory.isDisturbed(host, sentAt, until));
    if (!isSure) return 'without a promise';
    if (policyOf(to.network) === 'fence')
      return this.faultHistory.leaseInDoubt(sentAt, until)
        ? 'fenced, leases in doubt'
        : 'fenced, leases sure';
    const family = address.includes(':') ? 'IPv6' : 'IPv4';
    return from.host === to.host ? `same host, ${family}` : `two hosts, ${family}`;
  }

  #at(time: number): string {
    return `${((time - this.begunAt) / 1_000).toFixed(1)} s`;
  }
}
