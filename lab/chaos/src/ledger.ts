// Records the answers to all clients: which endpoint has which addresses, from when to when, and since when each host must have rows for
// it. Times are of the run's clock.

import { nowMs } from './clock';
import { policyOf } from './plan';
import { overlaps, type Interval, type FaultHistory } from './fault-history';

export interface AttachedEndpoint {
  readonly id: string;
  readonly networkId: string;
  /** The name of the network. */
  readonly network: string;
  readonly name: string;
  readonly host: string;
  /** As answered, with prefix lengths. */
  readonly addresses: readonly string[];
  readonly sandbox: string | undefined;
  /** Of the commit that created it. */
  readonly revision: number;
  readonly sentAt: number;
  readonly answeredAt: number;
}

export interface Held extends AttachedEndpoint {
  /** The hosts that have programmed its revision, if they were in its network then. */
  readonly confirmedBy: readonly string[];
  /** False if the answer said that its own host could not plug it in. */
  readonly isUsable: boolean;
  /** The time since when each host is known to have programmed the endpoint. */
  readonly promised: Map<string, number>;
  /** When its detach was first sent; absent while it should exist. */
  detachSentAt?: number;
  isGone: boolean;
  /** Why it may be gone without a detach: its host was rebooted, or its fenced address was reclaimed. */
  mayBeGone?: string;
  /** From then on its state is undefined: its sandbox is gone, its host was rebooted, or another endpoint got its address. */
  endedAt: number;
}

export const bare = (address: string): string => address.split('/')[0] as string;

export class Ledger {
  readonly held: Held[] = [];
  readonly #byId = new Map<string, Held>();
  /** Times in which an attach may have reached the previous boot of a host. */
  readonly #reboots = new Map<string, Interval[]>();
  /** Endpoints with an uncertain attach or detach, as `network/name`. */
  readonly undecided = new Set<string>();
  /** Error codes of requests for an endpoint, by its name. */
  readonly refusals = new Map<string, string[]>();
  readonly violations: string[] = [];
  readonly outcomes = new Map<string, number>();
  /** All outcomes in order; `of` is the requested network. */
  readonly outcomeLog: { readonly at: number; readonly what: string; readonly of?: string }[] = [];
  readonly attachedAt: number[] = [];

  constructor(private readonly faultHistory: FaultHistory) {}

  count(what: string, of?: string): void {
    this.outcomes.set(what, (this.outcomes.get(what) ?? 0) + 1);
    this.outcomeLog.push({ at: nowMs(), what, ...(of === undefined ? {} : { of }) });
  }

  refused(name: string, code: string): void {
    const at = `${code} at ${(nowMs() / 1_000).toFixed(1)} s`;
    this.refusals.set(name, [...(this.refusals.get(name) ?? []), at]);
  }

  find(id: string): Held | undefined {
    return this.#byId.get(id);
  }

  /** `behind`: hosts that the answer lists as behind; `isUsable`: the endpoint's own host has plugged it in. */
  attached(
    endpoint: AttachedEndpoint,
    behind: readonly string[],
    isUsable: boolean,
    hosts: readonly string[],
  ): Held {
    const endedAt = Number.POSITIVE_INFINITY;
    const confirmedBy = hosts.filter(
      (host) =>
        !behind.includes(host) &&
        this.faultHistory.isSteady(host, endpoint.sentAt, endpoint.answeredAt),
    );
    const known = { confirmedBy, isUsable, promised: new Map<string, number>() };
    const held: Held = { ...endpoint, ...known, isGone: false, endedAt };
    const reboots = this.#reboots.get(endpoint.host) ?? [];
    if (overlaps(reboots, endpoint.sentAt, endpoint.answeredAt)) {
      held.mayBeGone = `${endpoint.host} was rebooted meanwhile`;
      held.endedAt = endpoint.answeredAt;
    }
    this.#endEarlierHolders(held);
    this.held.push(held);
    this.#byId.set(held.id, held);
    this.attachedAt.push(endpoint.answeredAt);
    this.#promise(held);
    return held;
  }

  /**
   * A host that has programmed an attach has also programmed all that were committed before it on the network. Answers may arrive in
   * another order, so those of later commits are looked at again.
   */
  #promise({ network, revision, answeredAt }: Held): void {
    const live = this.held.filter((one) => one.network === network && one.isUsable && !isOver(one));
    for (const attach of live.filter((one) => one.revision >= revision)) {
      const covered = live.filter((one) => one.revision <= attach.revision);
      const members = new Set(covered.map(({ host }) => host));
      for (const host of attach.confirmedBy.filter((each) => members.has(each))) {
        if (!this.faultHistory.isSteady(host, attach.answeredAt, answeredAt)) continue;
        for (const { promised } of covered) if (!promised.has(host)) promised.set(host, answeredAt);
      }
    }
  }

  /** Another endpoint got an address that was not released. This is correct only if the address may have been reclaimed. */
  #endEarlierHolders(next: Held): void {
    for (const one of this.held) {
      if (one.networkId !== next.networkId || isOver(one)) continue;
      if (!one.addresses.some((address) => next.addresses.includes(address))) continue;
      one.endedAt = Math.min(one.endedAt, next.sentAt);
      if (one.mayBeGone !== undefined || this.#mayBeReclaimed(one, next.answeredAt)) continue;
      this.violations.push(
        `${next.addresses.join()} on ${next.network} was given to ${next.name} while ${one.name} on ${one.host} held it`,
      );
    }
  }

  #mayBeReclaimed(one: Held, at: number): boolean {
    const isFenced = policyOf(one.network) === 'fence';
    return isFenced && !this.faultHistory.isSteady(one.host, one.answeredAt, at);
  }

  /** The host was rebooted and has lost all endpoints. Call the returned function when the registry knows the next boot. */
  rebooted(host: string): () => void {
    const at = nowMs();
    const interval = { from: at, to: Number.POSITIVE_INFINITY };
    this.#reboots.set(host, [...(this.#reboots.get(host) ?? []), interval]);
    for (const one of this.held) {
      if (one.host === host && !one.isGone) {
        one.mayBeGone = `${host} was rebooted`;
        one.endedAt = Math.min(one.endedAt, at);
      }
      one.promised.delete(host);
    }
    return () => void (interval.to = nowMs());
  }

  /** A host was down without an injected fault, so it may lack everything that it should have programmed since then. */
  distrust(host: string, since: number): void {
    for (const { promised } of this.held) {
      if ((promised.get(host) ?? 0) > since) promised.delete(host);
    }
  }

  /** Whether an endpoint may be gone although no client detached it. */
  mayBeGone(one: Held, now: number): boolean {
    return one.mayBeGone !== undefined || this.#mayBeReclaimed(one, now);
  }

  /**
   * P1 in the answers to clients: pairs of endpoints with the same address, of which one was acknowledged before the other's detach was
   * sent.
   */
  overlapping(now: number): string[] {
    const byAddress = new Map<string, Held[]>();
    for (const one of this.held) {
      for (const address of one.addresses) {
        const key = `${one.network} ${address}`;
        byAddress.set(key, [...(byAddress.get(key) ?? []), one]);
      }
    }
    return [...byAddress].flatMap(([key, holders]) => {
      const sorted = holders.toSorted((a, b) => a.answeredAt - b.answeredAt);
      return sorted.flatMap((one, index) => {
        const next = sorted[index + 1];
        if (next === undefined || next.id === one.id || this.mayBeGone(one, now)) return [];
        const until = one.detachSentAt ?? Number.POSITIVE_INFINITY;
        return until <= next.answeredAt ? [] : [`${key}: ${one.name} and ${next.name}`];
      });
    });
  }
}

const isOver = (one: Held): boolean =>
  one.isGone || one.detachSentAt !== undefined || one.endedAt !== Number.POSITIVE_INFINITY;
