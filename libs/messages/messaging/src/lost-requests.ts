// Detects early that a request will not be answered because the process that received it has exited. A waiting client asks the subject's
// servers whether one of them is still working on the request. Such a check is cheap for the server.

import { errors, headers, type MsgHdrs } from '@nats-io/transport-node';
import type { Message, Transport } from './transport';

/** Identifies a request in a check. */
export const messageIdHeader = 'Skein-Message-Id';
/** In a check: the id of the request in question. In the answer: `pending` or `unknown`. */
export const awaitsHeader = 'Skein-Awaits';

/**
 * Most requests are answered before the first check. The delays double with each check and each attempt, so that checks and repeated
 * requests do not slow down a busy server.
 */
const firstCheckMs = 150;
const maxPauseMs = 1_000;
const checkTimeoutMs = 1_500;
/** NATS sends each check to only one of the processes that serve the subject, so a single `unknown` proves little. */
const checksInRow = 6;
/** Invalid JSON, so that a server that does not support checks refuses the message without any effect. */
const noBody = new TextEncoder().encode('?');

export interface AwaitedRequest {
  readonly transport: Transport;
  readonly subject: string;
  readonly messageId: string;
  /** Number of earlier attempts. */
  readonly earlierAttempts: number;
}

/** Calls `lost` once if the request is lost. Returns a function that ends the checks. */
export function onceLost(request: AwaitedRequest, lost: () => void): () => void {
  let isOver = false;
  let cancel: () => void;
  const checkAfter = (ms: number): void => {
    cancel = request.transport.time.after(ms, () => {
      void isLost(request).then((is) => {
        if (isOver) return;
        if (is) lost();
        else checkAfter(Math.min(ms * 2, maxPauseMs));
      });
    });
  };
  checkAfter(firstCheckMs * 2 ** Math.min(request.earlierAttempts, 4));
  return () => {
    isOver = true;
    cancel();
  };
}

async function isLost(request: AwaitedRequest): Promise<boolean> {
  for (let check = 1; check <= checksInRow; check += 1) {
    if (!(await isUnknown(request))) return false;
  }
  return true;
}

async function isUnknown(request: AwaitedRequest): Promise<boolean> {
  const { transport, subject, messageId } = request;
  // Answers do not arrive while the connection is down.
  if (!transport.isConnected()) return true;
  const asked = headers();
  asked.set(awaitsHeader, messageId);
  try {
    const answer = await transport.request(subject, noBody, {
      timeout: checkTimeoutMs,
      headers: asked,
    });
    return answer.headers?.get(awaitsHeader) === 'unknown';
  } catch (thrown) {
    // A server that is too busy to answer a check still has the request.
    return thrown instanceof errors.RequestError && thrown.isNoResponders();
  }
}

/** The server side: ids of the requests that a subject's server is working on. */
export class PendingRequests {
  readonly #ids = new Set<string>();

  add({ headers: given }: Message): () => void {
    const id = given?.get(messageIdHeader) ?? '';
    if (id === '') return () => undefined;
    this.#ids.add(id);
    return () => void this.#ids.delete(id);
  }

  /** The answer if the message is a check, else undefined. */
  answerTo({ headers: given }: Message): MsgHdrs | undefined {
    const id = given?.get(awaitsHeader) ?? '';
    if (id === '') return undefined;
    const answer = headers();
    answer.set(awaitsHeader, this.#ids.has(id) ? 'pending' : 'unknown');
    return answer;
  }
}
