// One HTTP request over a Unix socket, for commands and small processes.

import { once } from 'node:events';
import { request, type IncomingMessage, type RequestOptions } from 'node:http';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';

export interface SocketAnswer {
  readonly status: number;
  readonly text: string;
}

/** `timeout` limits how long the other end may be silent. */
export async function requestOverSocket(
  options: RequestOptions & { readonly socketPath: string },
  body?: Readable,
): Promise<SocketAnswer> {
  const asked = request({ ...options, agent: false });
  asked.on('timeout', () => asked.destroy(new Error(`no answer within ${options.timeout} ms`)));
  // A server that refuses the body answers before it has read all of it, so writing may fail later.
  asked.on('error', () => body?.destroy());
  if (body === undefined) asked.end();
  else body.on('error', (error) => asked.destroy(error)).pipe(asked);
  const [response] = (await once(asked, 'response')) as [IncomingMessage];
  return { status: response.statusCode ?? 0, text: await text(response) };
}
