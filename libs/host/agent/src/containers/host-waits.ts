// Keeps a runtime waiting until the other hosts know of its container (P6). Each wait is bounded,
// and without a manager this host tells the others itself (P12).

import { atMost, type Time, type Waiters } from '@skein/basics';
import { describeOwnContract, SkeinError } from '@skein/contracts';
import { mayPass } from '../managers/describe-endpoint';
import type { HostStatus } from '../managers/host-status';
import type { UseReports } from '../managers/use-reports';
import { isFenced, keyOf } from '../share/current-share';
import type { OwnEndpoint } from '../share/own-endpoint';
import type { OwnUses } from '../share/own-uses';
import { registryTimeoutMs } from './cluster-access';
import type { ClusterAccess, ClusterSide, TimeLimit } from './cluster-access';
import { lastTryMs, type RegistryAttaches } from './registry-attaches';
import type { AttachRequest, CommittedEndpoint } from './registry-attaches';

export interface HostWaitsOptions {
  readonly hostId: string;
  readonly side: ClusterSide;
  readonly cluster: ClusterAccess;
  readonly attaches: RegistryAttaches;
  readonly own: OwnUses;
  readonly reports: UseReports;
  readonly status: Pick<HostStatus, 'faults'>;
  readonly mailbox: { program(): Promise<unknown> };
  /** `told` resolves when the other hosts of the network have programmed this host's statement. */
  readonly exchange: { told(networkId: string, waitMs: number): Promise<void> };
  readonly waiters: Waiters;
  readonly time: Time;
}

const descriptionWaitMs = 3_000;
/** How long it then waits for a silent host, which may be the manager that has just failed. */
const peersWaitMs = 300;
/**
 * How long a container that the host has run before waits for a manager that seems to be there. A
 * drained host is refused meanwhile.
 */
export const storeWaitMs = 1_500;
/** A start without a manager needs this much of its limit for the other hosts and its runtime. */
export const finishAloneMs = 5_000;
export const managerPollMs = 200;

export class HostWaits {
  constructor(private readonly options: HostWaitsOptions) {}

  /** Resolves when this host has the interface, and the other hosts have been waited for. */
  async untilPlugged(request: AttachRequest, limit: TimeLimit): Promise<void> {
    const { own, attaches } = this.options;
    const { endpointId: id } = request;
    const known = own.find(id);
    // The attach of a new container has an answer. Without one, the host has given the addresses.
    if (known !== undefined && !attaches.has(id)) {
      await this.#reachHosts(id, limit, (whileUp) => attaches.waitForHosts(request, whileUp));
      this.#demandPlugged(id);
    } else await this.#waitForNewGrant(request, limit);
  }

  /** Waits until the other hosts of its network have the last description of an endpoint. */
  untilKnown(
    { id: endpointId, networkId: network }: Pick<CommittedEndpoint, 'id' | 'networkId'>,
    limit: TimeLimit,
  ): Promise<void> {
    const body = { host: this.options.hostId, network, endpointId, waitMs: descriptionWaitMs };
    const waitForHosts = ({ messenger }: ClusterSide, timeoutMs: number) =>
      messenger.request(describeOwnContract, body, { timeoutMs });
    return this.#reachHosts(endpointId, limit, (whileUp) =>
      this.options.cluster.ask(waitForHosts, whileUp),
    );
  }

  /**
   * Only the registry can tell other hosts of a new grant, so this waits through a failover (P6).
   * Invariant (P12): after that, a grant that this host has is enough for the container to start.
   */
  async #waitForNewGrant(request: AttachRequest, limit: TimeLimit): Promise<void> {
    const { own, time } = this.options;
    const { endpointId: id } = request;
    const mayGoOn = (): boolean => {
      const use = own.running(id);
      return use !== undefined && !isFenced(this.options.side.share(), use.networkId);
    };
    let isWaiting = true;
    const whileWaiting = { remainingMs: () => (isWaiting ? limit.remainingMs() : 0) };
    const answered = this.options.attaches.waitForHosts(request, whileWaiting).then(() => true);
    try {
      while (isWaiting) {
        if (await atMost(time, managerPollMs, answered)) return;
        isWaiting = !this.#mustFinishAlone(limit) || !mayGoOn();
      }
    } catch (thrown) {
      if (!mayGoOn() || !isForLackOfManager(thrown, this.#whileManagerAnswers(limit))) throw thrown;
    }
    await this.#tellHosts(this.#demandRunning(id).networkId);
    this.#demandPlugged(id);
  }

  /**
   * Waits until the other hosts have what this one has just noted about a container. `byRegistry`
   * waits for them once the store has it. If the store does not get it in time, they are told
   * directly.
   */
  async #reachHosts(
    id: string,
    limit: TimeLimit,
    byRegistry: (limit: TimeLimit) => Promise<unknown>,
  ): Promise<void> {
    const { own, reports, waiters } = this.options;
    const known = this.#demandRunning(id);
    await reports.settled(known, storeWaitMs);
    this.#demandRunning(id);
    if (!own.aheadKeys.has(keyOf(known)) && this.options.cluster.hasManager) {
      const whileUp = this.#whileManagerAnswers(limit);
      // A request to a lost manager ends only with its timeout, which the runtime cannot spare.
      const lost = waiters.until(() => !this.options.cluster.hasManager, registryTimeoutMs);
      const answered = byRegistry(whileUp).then(() => false);
      try {
        const isLost = await Promise.race([answered, lost]);
        if (!isLost) return void (await answered);
      } catch (thrown) {
        // A manager that is lost or too slow does not keep the container from starting.
        if (!isForLackOfManager(thrown, whileUp)) throw thrown;
      }
    }
    await this.#tellHosts(known.networkId);
  }

  /** Whether a call has no more time to wait for the managers to return. */
  #mustFinishAlone(limit: TimeLimit): boolean {
    return !this.options.cluster.hasManager && limit.remainingMs() < finishAloneMs;
  }

  #whileManagerAnswers(limit: TimeLimit): TimeLimit {
    return { remainingMs: () => (this.options.cluster.hasManager ? limit.remainingMs() : 0) };
  }

  /** Programs this host, and waits until the other hosts have programmed its statement. */
  async #tellHosts(networkId: string): Promise<void> {
    const { mailbox, exchange } = this.options;
    await mailbox.program();
    await exchange.told(networkId, peersWaitMs);
  }

  /** Notes that the start has ended. Throws the kernel's reason if the interface is missing. */
  #demandPlugged(id: string): void {
    const { own, status } = this.options;
    own.apply(this.#demandRunning(id), { kind: 'plugged' });
    const fault = status.faults.find(({ endpointId }) => endpointId === id);
    if (fault !== undefined) throw new SkeinError('program_failed', fault.message);
  }

  /** Throws the registry's reason if it has refused the start. */
  #demandRunning(id: string): OwnEndpoint {
    const { own, reports } = this.options;
    const known = own.running(id);
    if (known !== undefined) return known;
    const refusal = reports.answerFor(id)?.refusal;
    if (refusal !== undefined) throw refusal;
    // The runtime's release for a start that the drain has refused can hit the next start.
    throw this.options.cluster.isDrained
      ? new SkeinError('host_draining', 'This host is drained and accepts no new endpoints')
      : new SkeinError('unavailable', 'The store has taken the addresses from this host');
  }
}

/** Whether a request has failed only because the managers are lost, or too slow for `limit`. */
function isForLackOfManager(thrown: unknown, limit: TimeLimit): boolean {
  return limit.remainingMs() < lastTryMs && mayPass(SkeinError.from(thrown));
}
