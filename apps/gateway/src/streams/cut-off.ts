// Closes an event stream from the gateway's side. Its last event, `cutoff`, contains the reason. That event has no id, so a client
// that reconnects resumes after the last event that it has received.

import type { ServerResponse } from 'node:http';
import { SkeinError } from '@skein/contracts';
import { toProblem } from '../errors/problem';

export const tooSlow = new SkeinError(
  'overloaded',
  'The client reads too slowly: reconnect with Last-Event-ID',
);

/** The client has `graceMs` to read the rest of the stream; then the connection is destroyed. */
export function cutOff(response: ServerResponse, reason: SkeinError, graceMs: number): void {
  response.end(`event: cutoff\ndata: ${JSON.stringify(toProblem(reason))}\n\n`);
  const timer = setTimeout(() => response.destroy(), graceMs);
  response.once('close', () => clearTimeout(timer));
}
