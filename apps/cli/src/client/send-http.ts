// Sends the requests of commands to a gateway, and follows its redirects.

import { Agent, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import type { HttpReply, HttpRequest } from '@skein/gateway-client';
import { sendRequest } from '@skein/machine';
import type { GatewayAddress } from './address';

/** As many as `fetch` follows. */
const maxRedirects = 20;

/** Node's own agent can follow HTTP_PROXY, which would get the token in clear. */
const directAgent = new Agent({ keepAlive: true, timeout: 5_000 });

type Connection = Pick<GatewayAddress, 'ca' | 'localAddress'>;

export const sendWithNode = async (
  url: string,
  request: HttpRequest,
  connection: Connection = {},
): Promise<HttpReply> => {
  let target = url;
  for (let redirects = 0; ; redirects += 1) {
    const message = await sendOnce(target, request, connection);
    const next = redirects < maxRedirects ? redirectOf(message, target, request.method) : undefined;
    if (next === undefined) {
      return {
        status: message.statusCode ?? 0,
        header: (name) => message.headers[name]?.toString(),
        text: () => text(message),
        parts: message,
      };
    }
    message.resume();
    target = next;
  }
};

function sendOnce(
  url: string,
  { method, headers, body, signal }: HttpRequest,
  { ca, localAddress }: Connection,
): Promise<IncomingMessage> {
  const isTls = url.startsWith('https:');
  // NODE_TLS_REJECT_UNAUTHORIZED=0, set for another program, must not turn the check off.
  const route = isTls ? { ca, rejectUnauthorized: true } : { agent: directAgent };
  return sendRequest(url, { method, headers, signal, localAddress, ...route }, body);
}

/** Follows a redirect only for a GET, and only within one origin: the token must not reach another server. */
function redirectOf(
  { statusCode = 0, headers: { location } }: IncomingMessage,
  url: string,
  method: string,
): string | undefined {
  if (method !== 'GET' || location === undefined || statusCode < 300 || statusCode > 399)
    return undefined;
  const next = new URL(location, url);
  return next.origin === new URL(url).origin ? next.href : undefined;
}
