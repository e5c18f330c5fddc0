// Runs one health check against one address, from a network namespace. It follows no redirect and resolves no name, so a backend
// cannot lead it anywhere else.

import { once } from 'node:events';
import type { Socket } from 'node:net';
import { tcpSocketIn } from '@skein/netlink';
import type { ServiceCheck } from '@skein/share';

export interface CheckTarget {
  /** Path of the namespace's file. */
  readonly netns: string;
  readonly address: string;
  readonly check: ServiceCheck & { readonly timeoutMs: number };
}

/** Only the status counts. The rest of a small answer is read, so that the server logs no broken connection. */
const maxAnswerBytes = 65_536;
const statusBytes = 'HTTP/1.1 200'.length;

const reasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection reset',
  EHOSTUNREACH: 'address unreachable',
};

/** Why the check has failed, or null if it has passed. Rejects if this host cannot run it. */
export async function runCheck(target: CheckTarget): Promise<string | null> {
  const { netns, address, check } = target;
  return checkThrough(await tcpSocketIn(netns, address), { address, check });
}

/** `socket` is not connected yet, and is closed afterwards. */
export async function checkThrough(
  socket: Socket,
  { address, check }: Omit<CheckTarget, 'netns'>,
): Promise<string | null> {
  const timeout = new Error(`no answer within ${check.timeoutMs} ms`);
  const timer = setTimeout(() => socket.destroy(timeout), check.timeoutMs);
  let start = '';
  try {
    await once(socket.connect(check.port, address), 'connect');
    if (check.type === 'tcp') return null;
    socket.write(requestText(address, check));
    for await (const chunk of socket as AsyncIterable<Buffer>) {
      start += chunk.toString('latin1', 0, Math.max(0, statusBytes - start.length));
      if (socket.bytesRead > maxAnswerBytes) break;
    }
  } catch (thrown) {
    const { code, message } = thrown as NodeJS.ErrnoException;
    if (start.length < statusBytes) return code === undefined ? message : (reasons[code] ?? code);
  } finally {
    clearTimeout(timer);
    socket.destroy();
  }
  const status = /^HTTP\/1\.[01] (\d{3})/.exec(start)?.[1];
  if (status === undefined)
    return start === '' ? 'closed without an answer' : 'the answer is not HTTP';
  return /^[23]/.test(status) ? null : `HTTP status ${status}`;
}

function requestText(address: string, { port, path = '/' }: ServiceCheck): string {
  const escaped = path.replace(/[^\x21-\x7e]+/g, (text) =>
    Buffer.from(text).toString('hex').toUpperCase().replace(/../g, '%$&'),
  );
  return [
    `GET ${escaped.replace(/^\/?/, '/')} HTTP/1.1`,
    `Host: ${address.includes(':') ? `[${address}]` : address}:${port}`,
    'User-Agent: skein-check',
    'Connection: close',
    '\r\n',
  ].join('\r\n');
}
