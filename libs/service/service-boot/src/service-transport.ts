// Nest's transport over the messaging library. It subscribes the handlers of a role when the role begins, and unsubscribes them when it
// ends. The messaging library validates requests, limits them and turns errors into replies.

import { Server, type CustomTransportStrategy, type MessageHandler } from '@nestjs/microservices';
import type { Contract } from '@skein/contracts';
import type { Conversations } from '@skein/messaging';
import type { HandlerOptions, Role } from './serve';

type Extras = HandlerOptions & { readonly contract: Contract };

/** Accepts no more requests of the role. Resolves when those received are answered. */
export type EndRole = () => Promise<void>;

export class ServiceTransport extends Server implements CustomTransportStrategy {
  private endAlways: EndRole | undefined;

  /** `instanceId` is the replica or host in the subjects of contracts that each instance serves separately. */
  constructor(
    private readonly messenger: Pick<Conversations, 'serve' | 'listEndpoint'>,
    private readonly instanceId?: string,
  ) {
    super();
  }

  /** Lists the endpoints of all roles, since the NATS CLI reads them from whichever replica answers first. */
  listen(onReady?: () => void): void {
    for (const [{ contract, queue }] of this.handlers())
      this.messenger.listEndpoint(contract, queue);
    this.endAlways = this.begin('always');
    onReady?.();
  }

  /** Other roles are ended by those who began them, so that a leader can answer until it has handed over. */
  async close(): Promise<void> {
    await this.endAlways?.();
  }

  /** Starts to answer the requests of a role. An actor gives its own id. */
  begin(role: Role, id: string | undefined = this.instanceId): EndRole {
    const servings = this.handlers()
      .filter(([extras]) => extras.role === role)
      .map(([{ contract, queue, maxPending }, handler]) => {
        const instance = contract.perInstance === true ? id : undefined;
        return this.messenger.serve(contract, handler, { instance, queue, maxPending });
      });
    return async () => void (await Promise.all(servings.map((serving) => serving.stop())));
  }

  on(): never {
    throw new Error('the transport has no events: use Messenger.onStatus');
  }

  unwrap<T>(): T {
    return this.messenger as T;
  }

  private handlers(): [Extras, MessageHandler][] {
    return [...this.messageHandlers.values()].map((handler) => [handler.extras as Extras, handler]);
  }
}
