// The simulated connection of one program, used by the production messaging code. After a crash of the program it sends and receives
// nothing more.

import { errors } from '@nats-io/transport-node';
import {
  Conversations,
  silentLogger,
  type Logger,
  type Message,
  type Transport,
} from '@skein/messaging';
import type { Time } from '@skein/basics';
import type { Receiver } from '../place';
import type { Outcome, SimulatedNats } from './simulated-nats';

export interface Program {
  readonly receiver: Receiver;
  readonly time: Time;
  /** The largest message that the server accepts. Default: that of NATS. */
  readonly maxPayloadBytes?: number;
}

const defaultMaxPayloadBytes = 1_048_576;

/** Created once: capturing a stack trace takes longer than simulating a message. */
const noResponders = new errors.RequestError('', { cause: new errors.NoRespondersError('') });
const timedOut = new errors.TimeoutError();

export function simulatedConversations(nats: SimulatedNats, program: Program): Conversations {
  const { name } = program.receiver;
  const logger: Logger = {
    ...silentLogger,
    error: (facts, message) => nats.onFailure(`${name}: ${message}: ${JSON.stringify(facts)}`),
  };
  return new Conversations(simulatedTransport(nats, program), { logger });
}

function simulatedTransport(nats: SimulatedNats, program: Program): Transport {
  const { receiver, time, maxPayloadBytes = defaultMaxPayloadBytes } = program;
  const { name, life } = receiver;
  const random = nats.random.fork();
  const isClosed = (): boolean => receiver.life !== life;
  const send: SimulatedNats['send'] = (from, parcel) => {
    if (!isClosed()) nats.send(from, parcel);
  };
  let ids = 0;
  return {
    time,
    random: () => random.next(),
    newId: () => `${name}-${life}-${(ids += 1)}`,
    maxPayloadBytes,
    isConnected: () => nats.isConnected(name),
    isClosed,
    publish: (subject, data) => send(name, { kind: 'publication', subject, data }),
    request: (subject, data, { timeout, headers }) =>
      new Promise((resolve, reject) => {
        const settle = (outcome: Outcome): void =>
          receiver.whenAwake(() => {
            if (isClosed()) return;
            cancel();
            nats.forget(id);
            if (outcome === 'nobody') reject(noResponders);
            else resolve({ ...outcome, subject, respond: () => false });
          });
        const id = nats.await(settle);
        const cancel = time.after(timeout, () => {
          nats.forget(id);
          reject(timedOut);
        });
        send(name, { kind: 'publication', subject, data, headers, asker: { name, id } });
      }),
    subscribe: (subject, { queue, callback }) => {
      let isEnded = false;
      const leave = nats.subscribe(subject, {
        receiver,
        life,
        queue,
        take: ({ asker, ...message }) => {
          if (isEnded) return;
          const respond: Message['respond'] = (reply, options) => {
            if (asker === undefined || isClosed()) return false;
            const { name: to, id } = asker;
            const outcome = { data: reply, headers: options?.headers };
            send(name, { kind: 'reply', id, to, outcome });
            return true;
          };
          callback(null, { ...message, respond });
        },
      });
      return {
        isClosed: () => isEnded || isClosed(),
        unsubscribe: () => {
          isEnded = true;
          leave();
        },
        // Messages that are already on their way are still delivered.
        drain: async () => leave(),
      };
    },
  };
}
