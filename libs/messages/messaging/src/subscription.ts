// A subscription to a subject. Ending it twice is harmless.

import type { Logger } from './logger';
import type { Message, Transport } from './transport';

/** A service that stops drains three times, and has five seconds in all. */
const drainLimitMs = 1_000;

export interface Subscription {
  /** Ends immediately. Drops messages that were received but not handled. */
  unsubscribe(): void;
  /** Ends after everything that the server has sent so far is handled. */
  drain(): Promise<void>;
}

/** Catches and logs errors of the handler, since they would stop the client's reader. */
export function subscribeGuarded(
  transport: Transport,
  subject: string,
  handle: (message: Message) => void,
  options: { readonly queue?: string | undefined; readonly logger: Logger },
): Subscription {
  const subscription = transport.subscribe(subject, {
    ...(options.queue === undefined ? {} : { queue: options.queue }),
    callback: (fault, message) => {
      if (fault !== null) {
        options.logger.error({ subject, error: fault.message }, 'subscription failed');
        return;
      }
      try {
        handle(message);
      } catch (thrown) {
        logHandlerFault(options.logger, message.subject, thrown);
      }
    },
  });
  return {
    unsubscribe: () => {
      if (!subscription.isClosed()) subscription.unsubscribe();
    },
    drain: async () => {
      if (subscription.isClosed() || transport.isClosed()) return;
      await drainOrEnd(transport, {
        drain: () => subscription.drain(),
        end: () => subscription.unsubscribe(),
      });
    },
  };
}

/** A drain needs an answer of the server, which may be gone without notice. */
export async function drainOrEnd(
  transport: Pick<Transport, 'time' | 'isConnected'>,
  { drain, end }: { readonly drain: () => Promise<void>; readonly end: () => unknown },
): Promise<void> {
  const isDrained =
    transport.isConnected() &&
    (await new Promise<boolean>((resolve, reject) => {
      const cancel = transport.time.after(drainLimitMs, () => resolve(false));
      drain()
        .then(() => resolve(true), reject)
        .finally(cancel);
    }));
  if (!isDrained) await end();
}

/** Drops requests whose reply may not go where they ask. Logs only the first, since anyone who can connect could fill the log. */
export function subscribeRequests(
  transport: Transport,
  subject: string,
  handle: (message: Message) => void,
  options: {
    readonly queue?: string | undefined;
    readonly logger: Logger;
    readonly mayReplyTo: (reply: string, subject: string) => boolean;
  },
): Subscription {
  let isLogged = false;
  const take = (message: Message): void => {
    const { reply = '' } = message;
    if (reply === '' || options.mayReplyTo(reply, message.subject)) return handle(message);
    if (isLogged) return;
    isLogged = true;
    options.logger.warn(
      { subject: message.subject, reply },
      'dropped a request whose reply subject is not the inbox of its sender',
    );
  };
  return subscribeGuarded(transport, subject, take, options);
}

export function logHandlerFault(logger: Logger, subject: string, thrown: unknown): void {
  const stack = thrown instanceof Error ? thrown.stack : String(thrown);
  logger.error({ subject, stack }, 'a message handler failed');
}
