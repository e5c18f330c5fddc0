// Opens the answers that are streamed: events, watches and backups.

import type { ServerResponse } from 'node:http';
import { Inject, Injectable } from '@nestjs/common';
import { SkeinError } from '@skein/contracts';
import { routeOf, type RouteContext } from '../routes/route';
import { TokenCache } from '../access/token-cache';
import { toProblem } from '../errors/problem';

export interface StreamContext extends Pick<RouteContext, 'ask' | 'requestId'> {
  readonly response: ServerResponse;
  /** Must be called before the first byte is sent. Errors thrown earlier are answered as usual. */
  readonly takeOver: () => void;
  /** Aborts when the caller's token is no longer valid, with the error as its reason. The stream must then end. */
  readonly tokenEnd: AbortSignal;
}

@Injectable()
export class Streams {
  constructor(@Inject(TokenCache) private readonly tokens: TokenCache) {}

  /** Resolves when `write` has ended the answer; nothing is left for Nest to send. */
  async open(
    { request, reply, caller, ask, requestId }: RouteContext,
    write: (stream: StreamContext) => Promise<void>,
  ): Promise<''> {
    const { role, mediaType = 'application/json' } = routeOf(request);
    // A stream may never end, so HEAD does not open it.
    if (request.method === 'HEAD') {
      void reply.type(mediaType);
      return '';
    }
    const token = new AbortController();
    const needed = role === 'none' ? caller.role : role;
    const cancel = this.tokens.onEnd(caller, needed, (refusal) => token.abort(refusal));
    reply.raw.once('close', cancel);
    const takeOver = (): void => void reply.hijack();
    await write({ ask, requestId, response: reply.raw, takeOver, tokenEnd: token.signal });
    return '';
  }
}

export function beginEvents(response: ServerResponse, requestId: string): void {
  response.writeHead(200, {
    'content-type': 'text/event-stream; charset=utf-8',
    'cache-control': 'no-store',
    'x-accel-buffering': 'no',
    'x-request-id': requestId,
  });
}

/** Waits until the client has read what was written, has disconnected, or has done neither for `limitMs`. */
export function untilDrained(response: ServerResponse, limitMs: number) {
  return new Promise<'drained' | 'closed' | 'stalled'>((resolve) => {
    const settle: typeof resolve = (outcome) => {
      clearTimeout(timer);
      response.off('drain', drained).off('close', closed);
      resolve(outcome);
    };
    const drained = (): void => settle('drained');
    const closed = (): void => settle('closed');
    const timer = setTimeout(() => settle('stalled'), limitMs);
    response.once('drain', drained).once('close', closed);
  });
}

/** The revision after `Last-Event-ID`; undefined without the header. */
export function resumeRevision({ request }: RouteContext): number | undefined {
  const text = request.headers['last-event-id'];
  if (text === undefined || text === '') return undefined;
  if (typeof text === 'string' && /^\d{1,15}$/.test(text)) return Number(text) + 1;
  const message = 'Invalid Last-Event-ID: expected a revision';
  throw new SkeinError('invalid_request', message, { field: 'Last-Event-ID' });
}

export const tooSlow = new SkeinError(
  'overloaded',
  'The client reads too slowly: reconnect with Last-Event-ID',
);

/**
 * Ends an event stream with the event `cutoff`, which has the reason. That event has no id, so a
 * client resumes after the last one that it has received. It has `graceMs` to read the rest.
 */
export function cutOff(response: ServerResponse, reason: SkeinError, graceMs: number): void {
  response.end(`event: cutoff\ndata: ${JSON.stringify(toProblem(reason))}\n\n`);
  const timer = setTimeout(() => response.destroy(), graceMs);
  response.once('close', () => clearTimeout(timer));
}
