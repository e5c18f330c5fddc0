// The inputs and effects of the SWIM core. The caller carries out the effects.

import type { Member, MemberMeta } from './member';
import type { SwimMessage } from './message';

/** `now`: monotonic milliseconds, the same clock for all inputs. */
export type SwimInput = Occurrence & { readonly now: number };

type Occurrence =
  | { readonly kind: 'start' }
  | {
      readonly kind: 'tick';
      /**
       * Messages sent now leave late, because the event loop is blocked: each activity sends once more and then waits
       * for a tick that is not blocked. Suspicions still expire. Default false.
       */
      readonly isBlocked?: boolean;
    }
  | {
      readonly kind: 'receive';
      /** The `ip:port` that sent the messages. Acks are sent there. */
      readonly from: string;
      readonly via: 'datagram' | 'stream';
      readonly messages: readonly SwimMessage[];
    }
  | { readonly kind: 'join'; readonly addresses: readonly string[] }
  | { readonly kind: 'updateTags'; readonly tags: MemberMeta['tags'] };

/**
 * `datagram`: one packet. `stream`: open a stream, write the messages and pass the response back as `receive`.
 * `reply`: write to the stream on which the input arrived.
 */
export interface SwimSend {
  readonly to: string;
  readonly via: 'datagram' | 'stream' | 'reply';
  readonly messages: readonly SwimMessage[];
}

export type SwimEvent =
  /** A new member, or one that is alive again after it was suspected, died or left. */
  | {
      readonly kind: 'memberAlive';
      readonly member: Member;
      readonly previous: Member['state'] | 'unknown';
    }
  | { readonly kind: 'memberSuspect'; readonly member: Member; readonly accuser: string }
  | { readonly kind: 'memberDead'; readonly member: Member; readonly accuser: string }
  | { readonly kind: 'memberLeft'; readonly member: Member }
  /** The boot id or tags of a live member changed. A new boot id means that it restarted without being noticed. */
  | { readonly kind: 'memberUpdated'; readonly member: Member; readonly before: Member }
  /** A member that died or left is no longer remembered. */
  | { readonly kind: 'memberForgotten'; readonly member: Member }
  /** Another machine uses an existing name. It is rejected. */
  | {
      readonly kind: 'conflict';
      readonly name: string;
      readonly holder: string;
      readonly contender: string;
    }
  /** This member was suspected, or known with outdated data, and increased its incarnation. */
  | { readonly kind: 'refuted'; readonly incarnation: number; readonly accuser: string }
  /** The member responds on streams but not to datagrams: UDP is blocked on the path. */
  | { readonly kind: 'memberStreamOnly'; readonly member: Member }
  /** The member responds to datagrams again. */
  | { readonly kind: 'memberDatagramsPass'; readonly member: Member }
  | { readonly kind: 'localHealthChanged'; readonly score: number };

export interface SwimEffects {
  readonly send: readonly SwimSend[];
  readonly events: readonly SwimEvent[];
  /** When to call the next `tick`, by the clock of `now`. Infinity if nothing is due. */
  readonly wakeAtMs: number;
}
