// Answers input that never becomes a complete request: bytes that are not HTTP, headers that are too long, a body that does not
// arrive. Node's own answers are not problem+json, so these replace them. The connection is then closed.

import { isUtf8 } from 'node:buffer';
import { randomUUID } from 'node:crypto';
import { STATUS_CODES, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { SkeinError } from '@skein/contracts';
import { problemContentType, toProblem } from '../errors/problem';

/** From the first byte of a request to its last. */
export const requestTimeoutMs = 30_000;
/** How often requests are checked for that timeout. */
const timeoutCheckMs = 5_000;

/** Options of Node's HTTP server. It accepts requests without `Host`, so that `demandHost` can refuse them with a problem. */
export const serverOptions = {
  connectionsCheckingInterval: timeoutCheckMs,
  requestTimeout: requestTimeoutMs,
  headersTimeout: requestTimeoutMs,
  requireHostHeader: false,
};

/** For Fastify's `clientErrorHandler`. */
export function answerUnreadable(error: NodeJS.ErrnoException, socket: Socket): void {
  if (error.code === 'ECONNRESET' || !socket.writable) {
    socket.destroy();
    return;
  }
  socket.end(asAnswer(refusalOf(error)), () => socket.destroy());
}

/** The first byte of a TLS handshake. */
const tlsHandshake = 0x16;

/** For a server with TLS, which would close a connection with plain HTTP without an answer. */
export function refusePlainHttp(server: Server): void {
  const listeners = server.listeners('connection') as ((socket: Socket) => void)[];
  server.removeAllListeners('connection').on('connection', (socket: Socket) => {
    const close = (): void => void socket.destroy();
    socket.setTimeout(requestTimeoutMs, close).on('error', close);
    socket.once('readable', () => {
      const first = socket.read() as Buffer | null;
      if (first === null) return close();
      if (first[0] !== tlsHandshake) {
        const error = new SkeinError('invalid_request', 'This port needs TLS: use https://');
        return void socket.end(asAnswer(error), close);
      }
      socket.setTimeout(0, close).unshift(first);
      for (const listener of listeners) listener.call(server, socket);
    });
  });
}

function refusalOf({ code, message }: NodeJS.ErrnoException): SkeinError {
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT') {
    const detail = `Timed out after ${requestTimeoutMs / 1_000} s waiting for the complete request`;
    return new SkeinError('request_timeout', detail);
  }
  if (code === 'HPE_HEADER_OVERFLOW') {
    return new SkeinError('headers_too_large', 'Request line and headers are larger than 16 KiB');
  }
  return new SkeinError('invalid_request', `Invalid HTTP/1.1 request: ${message}`);
}

function asAnswer(error: SkeinError): string {
  const requestId = randomUUID();
  const problem = toProblem(error, requestId);
  const body = JSON.stringify(problem);
  return [
    `HTTP/1.1 ${problem.status} ${STATUS_CODES[problem.status]}`,
    `x-request-id: ${requestId}`,
    `content-type: ${problemContentType}`,
    `content-length: ${Buffer.byteLength(body)}`,
    'connection: close',
    '',
    body,
  ].join('\r\n');
}

/** Refuses `Expect` headers other than `100-continue` with a problem, which Node's own answer is not. */
export function refuseExpectations(server: Server): void {
  server.on('checkExpectation', (request: IncomingMessage, response: ServerResponse) => {
    const detail = `Unsupported header 'Expect: ${request.headers.expect}'`;
    const problem = toProblem(new SkeinError('invalid_request', detail, { field: 'Expect' }));
    response
      .writeHead(problem.status, { 'content-type': problemContentType, connection: 'close' })
      .end(JSON.stringify(problem));
  });
}

/** Throws `invalid_request`. HTTP/1.1 requires the header. */
export function demandHost({ httpVersion, headers }: IncomingMessage): void {
  if (httpVersion === '1.0' || headers.host !== undefined) return;
  throw new SkeinError('invalid_request', 'Missing header Host', { field: 'Host' });
}

/** Throws `invalid_request`. Fastify would leave such a value undecoded, and the request would be about another key or name. */
export function demandUtf8Query(url: string): void {
  for (const [escapes] of url.matchAll(/(%[0-9a-f]{2})+/gi)) {
    if (isUtf8(Buffer.from(escapes.replaceAll('%', ''), 'hex'))) continue;
    throw new SkeinError('invalid_request', `The URL contains '${escapes}', which is not UTF-8`);
  }
}
