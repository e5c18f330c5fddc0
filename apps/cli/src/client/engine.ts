// Requests to a container engine on this machine, over the socket of its API.

import type { Readable } from 'node:stream';
import { tryOr } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import { refuseActivation, requestOverSocket } from '@skein/machine';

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
  const headers = archive === undefined ? {} : { 'content-type': 'application/x-tar' };
  try {
    await refuseActivation(socketPath);
    const request = { socketPath, method, path, headers, timeout: limitMs };
    const { status, text } = await requestOverSocket(request, archive);
    return { status, body: text === '' ? null : tryOr(() => JSON.parse(text), text) };
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new SkeinError('unavailable', `No engine answers at ${socketPath}: ${reason}`, { cause });
  }
}

/** The error text of an answer. */
export function refusalOf({ status, body }: EngineAnswer): string {
  const message = (body as { message?: unknown } | null)?.message;
  return typeof message === 'string' ? message : `status ${status}`;
}

/** Docker from snap has another unit and another daemon.json than Skein expects. */
export const isSnap = (rootDir = ''): boolean => rootDir.startsWith('/var/snap/');
