// One HTTP request with Node's own client, for commands and small processes. Loading `undici` or
// `fetch` would add half to the time of a short command.

import { once } from 'node:events';
import { request as requestPlain, type IncomingMessage } from 'node:http';
import type { RequestOptions } from 'node:https';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';

export interface SocketAnswer {
  readonly status: number;
  readonly text: string;
}

/** Resolves when the answer begins. `timeout` limits how long the other end may be silent. */
export async function sendRequest(
  url: string,
  options: RequestOptions,
  body?: Readable | Uint8Array | string,
): Promise<IncomingMessage> {
  const request = url.startsWith('https:') ? (await import('node:https')).request : requestPlain;
  const asked = request(url, options);
  if (options.timeout !== undefined)
    asked.on('timeout', () => asked.destroy(new Error(`no answer within ${options.timeout} ms`)));
  // A server that refuses the body answers before it has read all of it, so writing may fail later.
  asked.on('error', () => body instanceof Readable && body.destroy());
  if (body instanceof Readable) body.on('error', (error) => asked.destroy(error)).pipe(asked);
  else asked.end(body);
  const [response] = (await once(asked, 'response')) as [IncomingMessage];
  return response;
}

export async function requestOverSocket(
  options: RequestOptions & { readonly socketPath: string },
  body?: Readable,
): Promise<SocketAnswer> {
  const response = await sendRequest('http://localhost', { ...options, agent: false }, body);
  return { status: response.statusCode ?? 0, text: await text(response) };
}
