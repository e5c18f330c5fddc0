// Parses a call of the engine, limits its time, and puts errors into the engine's format.

import type { TimeLimit } from '@skein/agent';
import { atMost } from '@skein/basics';
import type { Needs } from '../needs';
import { callsRefused, type CallHandler } from './docker-ports';
import { errorBody, isMethod, readCall, type Call } from './plugin-core';

interface CallHandlerOptions extends Needs<'time' | 'logger'> {
  /** Time limit of a call that arrives now. */
  readonly newLimit: () => TimeLimit;
  /** Returns the body of the reply. Rejects with the error text for the engine. */
  readonly answer: (call: Call, limit: TimeLimit) => Promise<object>;
  readonly onRefusal: () => void;
  /** The agent has missed calls, as while it was frozen. */
  readonly onMissedCalls: () => void;
}

export function callHandler(options: CallHandlerOptions): CallHandler {
  return async (method, body) => {
    if (method === callsRefused) {
      options.onMissedCalls();
      return {};
    }
    if (!isMethod(method)) return null;
    const read = readCall(method, body);
    try {
      if (!read.ok) throw new Error(`invalid_request: ${read.field}: ${read.message}`);
      return await inTime(read.call, options);
    } catch (thrown) {
      const message = thrown instanceof Error ? thrown.message : String(thrown);
      options.logger.warn({ method, fault: message }, 'refused a call of the Docker engine');
      options.onRefusal();
      return errorBody(method, message);
    }
  };
}

async function inTime(call: Call, { newLimit, answer, time }: CallHandlerOptions): Promise<object> {
  const limit = newLimit();
  const startMs = time.monotonicMs();
  const answering = answer(call, limit);
  // The limit may have been extended meanwhile.
  for (let leftMs = limit.remainingMs(); leftMs > 0; leftMs = limit.remainingMs()) {
    const body = await atMost(time, Math.ceil(leftMs), answering);
    if (body !== undefined) return body;
  }
  answering.catch(() => undefined);
  const ms = Math.round(time.monotonicMs() - startMs);
  throw new Error(`deadline_exceeded: no answer within ${ms} ms`);
}
