// Tells the registry what has become of this host's addresses, until the committed share agrees. It sends the present state of each
// address and no history, so an outage of any length costs at most one request for each.

import { elapsed, Waiters, type Time } from '@skein/basics';
import {
  attachOwnContract,
  detachOwnContract,
  SkeinError,
  type EndpointDescription,
} from '@skein/contracts';
import type { Logger, Messenger } from '@skein/messaging';
import type { ManagerLink } from '../manager-link';
import {
  describeEndpoint,
  lacksServiceAddress,
  mayPass,
  sendWithoutServices,
  type TakenName,
} from './describe-endpoint';
import { isAhead } from './own-endpoint';
import { keyOf, type OwnRecords, type Stored } from './own-records';

export interface OwnReportsOptions {
  readonly hostId: string;
  readonly own: Pick<
    OwnRecords,
    'aheadKeys' | 'at' | 'noteSent' | 'forgetDescription' | 'stop' | 'release'
  >;
  readonly link: Pick<ManagerLink, 'isUp' | 'check'>;
  /** The revision of the committed share. */
  readonly revision: () => number;
  readonly messenger: Pick<Messenger, 'request'>;
  /** A report has become overdue. */
  readonly onOverdue: () => void;
  readonly time: Time;
  readonly logger: Logger;
}

/** The reports about one address, while the store does not agree. */
interface Progress {
  readonly cancelTimer: () => void;
  isOverdue: boolean;
  /** The detach that the registry has answered last. It is not repeated while the share is on its way. */
  detached?: string;
  /** The description that the registry has committed, and the revision from which the share has it. */
  described?: {
    readonly id: string;
    readonly description?: EndpointDescription;
    readonly revision: number;
  };
}

/** Far above the few milliseconds of a commit, and about as long as a failover takes. */
export const overdueMs = 500;
const retryMs = 250;
/** How long the registry waits until released addresses are free, so that a container can ask for them right afterwards. */
const freeWithinMs = 3_000;

/** The registry or ipam is of an older release, this host's share is outdated, or another host has just reported the same name. */
const temporaryRefusals = [
  'version_unsupported',
  'invalid_request',
  'precondition_failed',
  'endpoint_name_taken',
];

export class OwnReports {
  /** The endpoints whose runtimes still wait for their start, each with the registry's refusal if there is one. */
  readonly starting = new Map<string, SkeinError | undefined>();
  readonly waiters: Waiters;
  readonly #options: OwnReportsOptions;
  /** These three maps are indexed by the key of the address. */
  readonly #progress = new Map<string, Progress>();
  readonly #running = new Map<string, Promise<void>>();
  readonly #listeners = new Map<string, Set<(outcome: TakenName[] | SkeinError) => void>>();
  #isStopped = false;

  constructor(options: OwnReportsOptions) {
    this.#options = options;
    this.waiters = new Waiters(options.time);
  }

  /** Whether the store will not learn of this address soon, so that other hosts must be told directly. */
  isOverdue(key: string): boolean {
    const progress = this.#progress.get(key);
    return progress !== undefined && (progress.isOverdue || !this.#options.link.isUp);
  }

  /** To be called when the record or the committed endpoint has changed. */
  changed(key: string): void {
    const { own, time, link, onOverdue, revision } = this.#options;
    const known = this.#progress.get(key);
    if (known?.described !== undefined && revision() >= known.described.revision) {
      const { description } = known.described;
      delete known.described;
      own.forgetDescription(key, description);
    }
    if (!own.aheadKeys.has(key)) {
      known?.cancelTimer();
      this.#progress.delete(key);
    } else if (known === undefined) {
      const cancelTimer = time.after(overdueMs, () => {
        progress.isOverdue = true;
        link.check();
        onOverdue();
      });
      const progress: Progress = { cancelTimer, isOverdue: false };
      this.#progress.set(key, progress);
    }
    this.waiters.check();
    if (own.aheadKeys.has(key) && !this.#running.has(key))
      this.#running.set(key, this.#report(key));
  }

  /** To be called when a manager is lost or answers again, and after a restore. */
  sendAgain(): void {
    for (const [key, progress] of [...this.#progress]) {
      // It stays overdue until the store has it.
      progress.isOverdue = true;
      delete progress.detached;
      delete progress.described;
      this.changed(key);
    }
    this.waiters.check();
  }

  /** Resolves when no request about these addresses is on its way. */
  async sent(key: string): Promise<void> {
    await this.#running.get(key);
  }

  /** Calls back with the outcome of each description of these addresses. Returns a function that ends this. */
  listen(key: string, listener: (outcome: TakenName[] | SkeinError) => void): () => void {
    const listeners = this.#listeners.get(key) ?? new Set();
    this.#listeners.set(key, listeners.add(listener));
    return () =>
      void (listeners.delete(listener) && listeners.size === 0 && this.#listeners.delete(key));
  }

  /** Asks the registry to keep the addresses of a stopped container. Rejects unless the store accepts writes now. */
  async keep({ stored }: Stored): Promise<void> {
    const { hostId: host, messenger } = this.#options;
    const request = { host, network: stored.networkId, endpointId: stored.id };
    await messenger.request(detachOwnContract, { ...request, keeps: true, waitMs: 0 });
  }

  stop(): void {
    this.#isStopped = true;
    for (const { cancelTimer } of this.#progress.values()) cancelTimer();
  }

  async #report(key: string): Promise<void> {
    const { own, link, time } = this.#options;
    // Yields, so that the caller finishes its change before it is reported.
    await Promise.resolve();
    while (link.isUp && !this.#isStopped) {
      const [found, progress] = [own.at(key), this.#progress.get(key)];
      if (!found || !progress || !isAhead(found.own, found.stored) || isSent(found, progress))
        break;
      try {
        if (found.own.state !== 'running') await this.#detach(found, progress);
        else if (found.own.id !== found.stored.id) await this.#resume(found, progress);
        else await this.#describe(found, progress);
        this.changed(key);
      } catch (thrown) {
        if (!this.#refused(found, SkeinError.from(thrown))) await elapsed(time, retryMs);
      }
    }
    this.#running.delete(key);
  }

  async #detach(found: Stored, progress: Progress): Promise<void> {
    const { hostId: host, messenger } = this.#options;
    const { networkId: network, id: endpointId } = found.stored;
    if (found.own.state === 'stopped') await this.keep(found);
    else
      await messenger.request(detachOwnContract, {
        host,
        network,
        endpointId,
        waitMs: freeWithinMs,
      });
    progress.detached = detachOf(found);
  }

  async #resume({ own, stored }: Stored, progress: Progress): Promise<void> {
    const { hostId: host, messenger } = this.#options;
    const { id, networkId: network, engine, mac, description = {} } = own;
    this.#options.own.noteSent(own);
    const send = (said: EndpointDescription) => {
      const isRunning = !this.starting.has(id) && { isRunning: true as const };
      const resumes = { endpointId: stored.id, description: said, ...isRunning };
      const request = { host, network, endpointId: id, engine, mac, resumes, waitMs: 0 };
      return messenger.request(attachOwnContract, request);
    };
    const { endpoint } = await send(description).catch((thrown: unknown) => {
      if (!lacksServiceAddress(thrown)) throw thrown;
      return sendWithoutServices(description, send);
    });
    // An earlier attempt with an older description may have been committed, so this one is sent again afterwards.
    progress.described = { id, revision: endpoint.revision };
  }

  async #describe({ own }: Stored, progress: Progress): Promise<void> {
    const { hostId: host, messenger } = this.#options;
    const { id, networkId: network, description } = own;
    const request = { host, network, endpointId: id, ...description };
    const { taken, revision } = await describeEndpoint(messenger, request);
    progress.described = { id, revision, ...(description && { description }) };
    for (const listener of this.#listeners.get(keyOf(own)) ?? []) listener(taken);
  }

  /** Returns false if the same request may succeed later. */
  #refused({ own: sent, stored }: Stored, error: SkeinError): boolean {
    const { own: all, logger } = this.#options;
    const key = keyOf(sent);
    const own = all.at(key)?.own;
    const { code, message } = error;
    if (own?.id !== sent.id || own.state !== sent.state) return true;
    if (mayPass(error)) return false;
    if (own.state === 'released') return false;
    if (own.state === 'stopped') {
      // The managers do not keep the addresses, for example because their release is too old.
      all.release(own);
    } else if (own.id === stored.id) {
      for (const listener of this.#listeners.get(key) ?? []) listener(error);
      all.forgetDescription(key, sent.description);
    } else if (temporaryRefusals.includes(code)) {
      // The container keeps running, and the report is sent again.
      return false;
    } else if (this.starting.has(own.id)) {
      this.starting.set(own.id, error);
      all.stop(own);
    } else if (code !== 'host_draining') {
      const facts = { container: own.container?.name, code, reason: message };
      logger.error(facts, 'the registry refuses a container that has started without it');
      all.release(own);
    }
    return true;
  }
}

const detachOf = ({ own, stored }: Stored): string => `${own.state} ${stored.id}`;

/** Whether the registry has answered, and the share is on its way. */
function isSent(found: Stored, { detached, described }: Progress): boolean {
  const { state, id } = found.own;
  return state === 'running' ? described?.id === id : detached === detachOf(found);
}
