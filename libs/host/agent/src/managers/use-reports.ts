// Reports each use to the registry until the committed share shows it. A report has the whole use
// and no history, so an outage of any length costs one request for each address. The timers here
// only pace the repetitions, and decide when the other hosts are told too.

import type { Waiters } from '@skein/basics';
import {
  maxEndedOfReport,
  reportUseContract,
  SkeinError,
  type EndpointDescription,
} from '@skein/contracts';
import { fault, type Fault } from '@skein/problems';
import { isRunning, keptAs } from '@skein/uses';
import { givenNames } from '@skein/share';
import type { Needs } from '../needs';
import { keyOf } from '../share/current-share';
import type { ManagerLink } from './manager-link';
import { mayPass, sendWhatFits, type TakenName } from './describe-endpoint';
import type { OwnEndpoint } from '../share/own-endpoint';
import type { OwnAddress } from '../share/own-uses';

export interface UseReportsOptions extends Needs<
  'hostId' | 'bootId' | 'own' | 'messenger' | 'mailbox' | 'time'
> {
  readonly link: ManagerLink;
  readonly waiters: Waiters;
}

/** The registry's answer to the last report of a running container. */
export interface Answer {
  readonly use: OwnEndpoint;
  readonly taken: TakenName[];
  /** Why the store lacks the use, or the part of it that needs a service address. */
  readonly refusal?: SkeinError | undefined;
}

/** Far above the few milliseconds of a commit, and about as long as a failover takes. */
export const overdueMs = 500;
const repeatAfterMs = { failure: 250, answer: 2_000 };

export class UseReports {
  /** By key, while a use is reported. */
  readonly #reporting = new Map<string, { isDue: boolean }>();
  readonly #answers = new Map<string, Answer>();
  #isStopped = false;

  constructor(private readonly options: UseReportsOptions) {}

  /** One fault for each container that runs although the registry refuses it. */
  faults(): Fault[] {
    return [...this.options.own.aheadKeys].flatMap((key) => {
      const { use, refusal } = this.#answers.get(key) ?? {};
      const isRefused = use?.state === 'running' && use === this.options.own.at(key)?.use;
      if (!isRefused || refusal === undefined) return [];
      const values = { name: use.container?.name ?? use.id, error: refusal.message };
      return fault('host_fault', values, { endpointId: use.id, code: refusal.code });
    });
  }

  /** Waits until the share shows the use, a manager refuses it, none answers, or `waitMs` end. */
  async settled(use: OwnEndpoint, waitMs: number): Promise<void> {
    const { own, link, waiters } = this.options;
    const key = keyOf(use);
    // The event that starts the report may still be in the mailbox.
    const isOpen = (): boolean => this.#reporting.has(key) || own.aheadKeys.has(key);
    const isOver = (): boolean => !isOpen() || !link.isUp || this.#isStopped;
    await waiters.until(() => isOver() || this.#isRefused(use), waitMs);
  }

  answerFor(endpointId: string): Answer | undefined {
    return [...this.#answers.values()].find(({ use }) => use.id === endpointId);
  }

  /** To be called after each input for the addresses. */
  stepped(key: string, isDue: boolean): void {
    const progress = this.#reporting.get(key);
    if (this.options.own.at(key)?.use.state === 'ended') this.#answers.delete(key);
    if (progress !== undefined) progress.isDue = isDue;
    else if (isDue) void this.#reportWhileDue(key);
    if (progress !== undefined || isDue) this.options.waiters.check();
  }

  stop(): void {
    this.#isStopped = true;
    this.options.waiters.check();
  }

  #isRefused(use: OwnEndpoint): boolean {
    const answer = this.#answers.get(keyOf(use));
    return answer?.refusal !== undefined && answer.use.stamp === use.stamp;
  }

  async #reportWhileDue(key: string): Promise<void> {
    const { own, link, time, mailbox } = this.options;
    const progress = { isDue: true };
    this.#reporting.set(key, progress);
    const cancelTimer = time.after(overdueMs, () => {
      link.overdueKeys.add(key);
      mailbox.post({ kind: 'reportOverdue' });
    });
    const isOver = (): boolean => !progress.isDue || this.#isStopped;
    // A claim is sent before the host takes a share, and so before the link is up.
    const maySend = (): boolean => link.isUp || own.at(key)?.claim === 'due';
    // The caller finishes its change first.
    await Promise.resolve();
    while (!isOver()) {
      const sent = maySend() ? own.at(key) : undefined;
      const pauseMs = sent === undefined ? repeatAfterMs.answer : await this.#report(sent);
      const hasNews = (): boolean => maySend() && own.at(key) !== sent;
      await this.options.waiters.until(() => isOver() || hasNews(), pauseMs);
    }
    cancelTimer();
    link.overdueKeys.delete(key);
    this.#reporting.delete(key);
    this.options.waiters.check();
  }

  /** Returns the time after which the report is repeated. */
  async #report(sent: OwnAddress): Promise<number> {
    const { own } = this.options;
    const { use } = sent;
    const note = (taken: TakenName[], refusal?: SkeinError): void => {
      if (isRunning(use)) this.#answers.set(keyOf(use), { use, taken, refusal });
    };
    try {
      const send = (description: EndpointDescription) => this.#send(sent, description);
      const { reply, shortage } = await sendWhatFits(use.description ?? {}, send);
      note(reply, shortage);
      own.apply(use, { kind: 'taken', sent });
    } catch (thrown) {
      const error = SkeinError.from(thrown);
      if (mayPass(error)) return repeatAfterMs.failure;
      note([], error);
      own.apply(use, { kind: 'refused', sent });
    }
    return repeatAfterMs.answer;
  }

  async #send(sent: OwnAddress, description: EndpointDescription): Promise<TakenName[]> {
    const { hostId: host, bootId, messenger } = this.options;
    const { id: endpointId, networkId: network, addresses, mac, engine, stamp, state } = sent.use;
    if (state === 'ended') return [];
    const facts = {
      endpointId,
      state,
      keptAs: keptAs(sent.use),
      mac,
      engine,
      description,
      ended: this.#ended(sent.use),
    };
    const isClaim = sent.claim === 'due' || undefined;
    const report = { host, bootId, network, addresses, use: stamp, ...facts, isClaim };
    return (await messenger.request(reportUseContract, report)).taken;
  }

  /** Returns the ids of ended containers for which the store still has the use's MAC or name. */
  #ended(use: OwnEndpoint): string[] {
    if (!isRunning(use)) return [];
    const { own } = this.options;
    const names = [use.description?.name, ...(use.description?.aliases ?? [])];
    const ids = [...own.aheadKeys].flatMap((key) => {
      const stored = own.stored(key);
      if (key === keyOf(use) || stored?.networkId !== use.networkId || stored.isKept) return [];
      const { name, aliases } = givenNames(stored);
      const hasName = [name, ...aliases].some((each) => names.includes(each));
      return (hasName || stored.mac === use.mac) && !own.running(stored.id) ? stored.id : [];
    });
    return ids.slice(0, maxEndedOfReport);
  }
}
