// Tells the history which containers had this host's addresses while the store did not hear of it
// (P8). A use says only who has an address now. So a start or stop whose report is overdue goes
// into a journal, which is sent when a manager answers. All others cost no write and no request.

import { elapsed } from '@skein/basics';
import {
  maxRunNameLength,
  maxRunsOfReport,
  reportRunsContract,
  SkeinError,
  type Run,
} from '@skein/contracts';
import type { Needs } from '../needs';
import { keyOf } from '../share/current-share';
import type { ManagerLink } from './manager-link';
import type { LedgerStorage } from '../share/endpoint-ledger';
import { mayPass } from './describe-endpoint';
import type { OwnEndpoint } from '../share/own-endpoint';
import type { OwnUses } from '../share/own-uses';

export interface LateRunsOptions extends Needs<'hostId' | 'messenger' | 'time' | 'logger'> {
  readonly own: Pick<OwnUses, 'at' | 'aheadKeys'>;
  /** The uses of the agent's last run. */
  readonly saved: readonly OwnEndpoint[];
  readonly link: Pick<ManagerLink, 'isUp' | 'isOverdue'>;
  readonly storage: LedgerStorage<Run> | undefined;
}

/** Enough for a job each minute for almost a week. They take about 2 MB. */
export const maxLateRuns = 10_000;
const retryMs = 2_000;

export class LateRuns {
  /** The containers that run, by key and without times. */
  readonly #running: Map<string, Run>;
  /** The runs whose report is not overdue yet, by endpoint id. */
  readonly #pending = new Map<string, Run>();
  /** The journal, by endpoint id, oldest first. */
  readonly #late: Map<string, Run>;
  #isSending = false;
  #isStopped = false;

  constructor(private readonly options: LateRunsOptions) {
    const running = options.saved.filter(({ state }) => state === 'running');
    this.#running = new Map(running.map((use) => [keyOf(use), runOf(use)]));
    this.#late = options.storage?.read() ?? new Map();
  }

  /** To be called after each input for the addresses. */
  stepped(key: string): void {
    const { own, time } = this.options;
    const { use, grant } = own.at(key) ?? {};
    const before = this.#running.get(key);
    const now = use?.state === 'running' ? runOf(use) : undefined;
    const isStored = (run: Run): boolean => grant?.id === run.endpointId && !grant.isKept;
    if (now === undefined) this.#running.delete(key);
    else this.#running.set(key, now);
    if (before?.endpointId !== now?.endpointId) {
      const at = Math.floor(time.wallMs());
      if (before && (isStored(before) || this.#noted(before))) this.#note({ ...before, until: at });
      if (now && !isStored(now)) this.#note({ ...now, since: at });
    } else if (now && now.name !== before?.name && this.#noted(now)) this.#note(now);
    this.check();
  }

  /** To be called when a report has become overdue, or a manager was lost or found. */
  check(): void {
    const { own, link } = this.options;
    for (const [id, run] of this.#pending) {
      const isAhead = own.aheadKeys.has(keyOf(run));
      if (isAhead && !link.isOverdue(keyOf(run))) continue;
      this.#pending.delete(id);
      if (isAhead) this.#keep(run);
    }
    void this.#send();
  }

  stop(): void {
    this.#isStopped = true;
  }

  #noted({ endpointId }: Run): Run | undefined {
    return this.#late.get(endpointId) ?? this.#pending.get(endpointId);
  }

  #note(change: Run): void {
    const run = { ...this.#noted(change), ...change };
    if (this.#late.has(run.endpointId)) this.#keep(run);
    else this.#pending.set(run.endpointId, run);
  }

  #keep(run: Run): void {
    const { storage, logger } = this.options;
    this.#late.set(run.endpointId, run);
    storage?.write(this.#late, [run.endpointId]);
    if (this.#late.size <= maxLateRuns) return;
    // A run with only one time corrects a holding of the history, which would otherwise be wrong.
    const oldest = [...this.#late.values()].find(({ since, until }) => since && until) ?? run;
    logger.warn(
      oldest,
      'too many containers ran without a manager: the history will lack this one',
    );
    this.#forget([oldest]);
  }

  /** Keeps the runs that have changed meanwhile. */
  #forget(runs: readonly Run[]): void {
    const ids = runs.flatMap((run) => (this.#noted(run) === run ? run.endpointId : []));
    for (const id of ids) this.#late.delete(id);
    this.options.storage?.write(this.#late, ids);
  }

  async #send(): Promise<void> {
    const { hostId: host, own, link, messenger, time, logger } = this.options;
    if (this.#isSending || this.#isStopped || !link.isUp) return;
    // A container that still runs waits until the store has it, which will then also get its end.
    const isDue = (run: Run): boolean => run.until !== undefined || !own.aheadKeys.has(keyOf(run));
    const runs = [...this.#late.values()].filter(isDue).slice(0, maxRunsOfReport);
    if (runs.length === 0) return;
    this.#isSending = true;
    const answer = await messenger
      .request(reportRunsContract, { host, runs })
      .catch((thrown: unknown) =>
        mayPass(SkeinError.from(thrown)) ? undefined : { refused: runs, fault: String(thrown) },
      );
    if (answer?.refused.length) logger.warn(answer, 'the history will lack these containers');
    if (answer === undefined) await elapsed(time, retryMs);
    else this.#forget(runs);
    this.#isSending = false;
    void this.#send();
  }
}

function runOf({ id, networkId, addresses, description, container, isGuessed }: OwnEndpoint): Run {
  const name = description?.name ?? (isGuessed === true ? undefined : container?.name);
  return { endpointId: id, networkId, addresses, name: name?.slice(0, maxRunNameLength) };
}
