// The functions of NATS and of the system that messaging needs. All code above this interface also runs in the simulation, whose transport
// loses messages and simulates time.

import type { MsgHdrs } from '@nats-io/transport-node';
import type { Time } from '@skein/basics';

/** A received message. Messages of the NATS client have this type. */
export interface Message {
  readonly subject: string;
  readonly data: Uint8Array;
  readonly headers?: MsgHdrs | undefined;
  readonly reply?: string | undefined;
  respond(data: Uint8Array, options?: { readonly headers?: MsgHdrs }): boolean;
}

export interface SubscribeOptions {
  /** Each message goes to one member of the queue group. */
  readonly queue?: string;
  readonly callback: (fault: Error | null, message: Message) => void;
}

export interface TransportSubscription {
  isClosed(): boolean;
  unsubscribe(): void;
  drain(): Promise<void>;
}

export interface Transport {
  readonly time: Time;
  /** Returns a number in [0, 1). Varies the delays of retries, so that many clients do not retry at the same moment. */
  readonly random: () => number;
  /** Returns ids that are never reused. */
  readonly newId: () => string;
  /** Maximum message size of the server, including headers. */
  readonly maxPayloadBytes: number;
  isConnected(): boolean;
  isClosed(): boolean;
  publish(subject: string, data: Uint8Array): void;
  /** Rejects with the errors of the NATS client. */
  request(
    subject: string,
    data: Uint8Array,
    options: { readonly timeout: number; readonly headers: MsgHdrs },
  ): Promise<Message>;
  subscribe(subject: string, options: SubscribeOptions): TransportSubscription;
}
