// Requests to a container engine on this machine, over the socket of its API.

import { request } from 'node:http';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { SkeinError } from '@skein/errors';
import { refuseActivation } from '@skein/machine';

/** This is longer than the engine waits for a plugin to start. */
const timeoutMs = 30_000;

export interface EngineAnswer {
  readonly status: number;
  /** Parsed JSON; null if the answer has no body. */
  readonly body: unknown;
}

/** Sends a request, with a tar archive as its body if one is given. Throws `unavailable` if no engine answers. */
export async function askEngine(
  socketPath: string,
  method: string,
  path: string,
  { archive, limitMs = timeoutMs }: { readonly archive?: Readable; readonly limitMs?: number } = {},
): Promise<EngineAnswer> {
  const unavailable = (cause: unknown): never => {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new SkeinError('unavailable', `No engine answers at ${socketPath}: ${reason}`, { cause });
  };
  await refuseActivation(socketPath).catch(unavailable);
  const headers = archive === undefined ? {} : { 'content-type': 'application/x-tar' };
  const asked = request({ socketPath, method, path, headers, timeout: limitMs });
  const answered = new Promise<EngineAnswer>((resolve, reject) => {
    asked.on('timeout', () => asked.destroy(new Error(`no answer within ${limitMs} ms`)));
    asked.on('error', reject);
    asked.on('response', (response) => {
      const text = response.setEncoding('utf8').toArray();
      text.then((parts) => {
        const body = parts.join('');
        resolve({ status: response.statusCode ?? 0, body: body === '' ? null : parsed(body) });
      }, reject);
    });
  });
  try {
    if (archive === undefined) asked.end();
    // An engine that refuses the archive answers before it has read all of it.
    else await Promise.race([pipeline(archive, asked), answered]);
    return await answered;
  } catch (thrown) {
    return unavailable(thrown);
  }
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

/** The error text of an answer. */
export function refusalOf({ status, body }: EngineAnswer): string {
  const message = (body as { message?: unknown } | null)?.message;
  return typeof message === 'string' ? message : `status ${status}`;
}
