// Asks the registry to grant addresses for a new container, and to wait until the hosts have
// programmed an endpoint. The caller chooses the endpoint's id, so every request can be repeated.

import { elapsed } from '@skein/basics';
import { asksForRetry, attachOwnContract, leavesOpen, SkeinError } from '@skein/contracts';
import type { ReplyOf, RequestOf, ShareEndpoint } from '@skein/contracts';
import type { Starting } from '@skein/uses';
import type { Needs } from '../needs';
import { answerMs, newContainerRefused } from './cluster-access';
import type { ClusterAccess, ClusterSide, TimeLimit } from './cluster-access';
import { mayPass } from '../managers/describe-endpoint';
import type { OwnUses } from '../share/own-uses';

export type AttachRequest = Omit<
  RequestOf<typeof attachOwnContract>,
  'host' | 'preferredAddresses'
> &
  Pick<Starting, 'containers' | 'isGuess' | 'isRepeatable'>;
export type CommittedEndpoint = Pick<ShareEndpoint, 'id' | 'networkId' | 'addresses' | 'mac'>;
type AttachReply = ReplyOf<typeof attachOwnContract>;

interface RegistryAttachesOptions extends Needs<'hostId' | 'time'> {
  readonly side: ClusterSide;
  readonly cluster: ClusterAccess;
  readonly own: Pick<OwnUses, 'isMacOfEnded'>;
  readonly committed: { readonly isKnown: boolean; readonly revision: number };
}

const busyPauseMs = 200;
/** No request is started when less than this time is left. */
export const lastTryMs = 2 * (busyPauseMs + answerMs);

export class RegistryAttaches {
  /**
   * The registry's answers to attaches between their two steps, by the endpoint's id. Undefined if
   * the answer was lost.
   */
  readonly #answers = new Map<string, Promise<AttachReply | undefined>>();
  /** Called when the share contains the endpoint of this id. */
  readonly #awaited = new Map<string, (endpoint: ShareEndpoint) => void>();

  constructor(private readonly options: RegistryAttachesOptions) {}

  /** To be called when the share has changed. Returns true if an attach has waited for that. */
  shareChanged(): boolean {
    let isAwaited = false;
    for (const [id, resolve] of this.#awaited) {
      const endpoint = this.options.side.committed(id);
      if (endpoint === undefined) continue;
      resolve(endpoint);
      isAwaited = true;
    }
    return isAwaited;
  }

  /**
   * Resolves when the endpoint is committed, which this host's share usually shows before the
   * registry answers. Calls `abandon` if the attach fails, but may have taken effect.
   */
  async attach(
    request: AttachRequest,
    preferredAddresses: string[] | undefined,
    limit: TimeLimit,
    abandon: () => void,
  ): Promise<CommittedEndpoint> {
    const { endpointId } = request;
    let mayTakeEffect = false;
    const wish = { ...request, ...(preferredAddresses && { preferredAddresses }) };
    const answer = this.#askAttach(wish, limit, () => (mayTakeEffect = true));
    const committed = new Promise<ShareEndpoint>((resolve) =>
      this.#awaited.set(endpointId, resolve),
    );
    try {
      const endpoint = await Promise.race([answer.then((reply) => reply.endpoint), committed]);
      this.#answers.set(
        endpointId,
        answer.catch(() => undefined),
      );
      return endpoint;
    } catch (thrown) {
      // The runtime will not mention this endpoint again.
      if (mayTakeEffect) abandon();
      const isOutage = this.options.cluster.untilOutageMs === 0 && mayPass(SkeinError.from(thrown));
      throw isOutage ? newContainerRefused() : thrown;
    } finally {
      this.#awaited.delete(endpointId);
    }
  }

  /** Whether the endpoint is between the two steps of its first attach. */
  has(endpointId: string): boolean {
    return this.#answers.has(endpointId);
  }

  forget(endpointId: string): void {
    this.#answers.delete(endpointId);
  }

  /** Resolves when this host has the interface, and the registry has waited for the others (P6). */
  async waitForHosts(request: AttachRequest, limit: TimeLimit): Promise<void> {
    const { hostId } = this.options;
    let reply = await this.#answers.get(request.endpointId);
    this.#answers.delete(request.endpointId);
    for (;;) {
      // Repeating the attach of an existing endpoint only waits for its hosts.
      const { behind, faults, hostFaults = [] } = reply ?? (await this.#askAttach(request, limit));
      const [fault] = faults;
      if (fault !== undefined) throw SkeinError.fromBody(fault);
      if (!behind.includes(hostId)) return;
      // A request of the registry to this host that has timed out is no fault of its kernel.
      const own = hostFaults.find((each) => each.host === hostId && !asksForRetry(each));
      if (own !== undefined) {
        throw new SkeinError('unavailable', `This host cannot join the network: ${own.message}`);
      }
      // A busy host without faults only needs more time.
      if (limit.remainingMs() < lastTryMs) {
        throw new SkeinError('unavailable', 'This host has not created the interface in time');
      }
      await elapsed(this.options.time, busyPauseMs);
      reply = undefined;
    }
  }

  #askAttach(
    wish: AttachRequest & { readonly preferredAddresses?: string[] },
    limit: TimeLimit,
    onUnknownOutcome?: () => void,
  ): Promise<AttachReply> {
    const { containers: _containers, isGuess: _isGuess, isRepeatable: _, ...request } = wish;
    const body = { host: this.options.hostId, ...request };
    return this.options.cluster.ask(async ({ messenger }, timeoutMs) => {
      // Invariant (P1): the store may have freed an address that the saved share lets the host use.
      const { isKnown, revision } = this.options.committed;
      if (isKnown && revision === 0 && this.options.side.share().endpoints.length > 0)
        throw new SkeinError(
          'unavailable',
          "The managers have not sent this host its state yet: see 'skein doctor'",
        );
      const isMacOfEnded = this.options.own.isMacOfEnded(request.mac);
      try {
        return await messenger.request(attachOwnContract, body, { timeoutMs });
      } catch (thrown) {
        const error = SkeinError.from(thrown);
        if (leavesOpen(error)) onUnknownOutcome?.();
        // Another container has got that endpoint's addresses. Its report will free the MAC.
        const isFreedByReport = isMacOfEnded && error.code === 'mac_taken';
        if (isFreedByReport || error.facts['leavesHost'] === this.options.hostId)
          throw new SkeinError('unavailable', error.message);
        throw thrown;
      }
    }, limit);
  }
}
