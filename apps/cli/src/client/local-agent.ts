// The agent of this machine: its status, and the errors in its log.

import { execFileSync } from 'node:child_process';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { tryOr } from '@skein/basics';
import type { LocalStatus } from '@skein/contracts';
import { statusSocketName } from '@skein/machine';
import * as z from 'zod';

export const agentUnit = 'skein-agent.service';
const timeoutMs = 5_000;
const logLines = 50;
const passingCodes: readonly unknown[] = ['unavailable', 'deadline_exceeded', 'unknown_outcome'];

/** Null if no agent answers in this folder. */
export async function askAgent(stateDir: string, limitMs = timeoutMs): Promise<LocalStatus | null> {
  const path = join(stateDir, statusSocketName);
  const socket = createConnection({ path, signal: AbortSignal.timeout(limitMs) });
  return json(socket).catch(() => null) as Promise<LocalStatus | null>;
}

export interface LoggedError {
  readonly text: string;
  /** The agent has ended, or the cluster has refused it. Waiting does not help. */
  readonly isFinal: boolean;
  /** A request got no answer in time, which is normal on a slow machine. */
  readonly isPassing?: boolean;
}

const entrySchema = z.object({
  level: z.string(),
  msg: z.string(),
  code: z.string().optional(),
  err: z.object({ message: z.string(), code: z.unknown().optional() }).optional(),
  reason: z.string().optional(),
  fault: z.string().optional(),
  remedy: z.string().optional(),
});

/** The latest error that the agent, or another unit of Skein, has logged since this time, in milliseconds since 1970. */
export function loggedError(sinceMs: number, unit = agentUnit): LoggedError | undefined {
  // By identifier: a process that exits at once may be gone before the journal finds its unit.
  const identifier = unit.replace('@', '-').replace('.service', '');
  const which = [`--identifier=${identifier}`, `--since=@${(sinceMs / 1_000).toFixed(3)}`];
  const format = [`--lines=${logLines}`, '--output=cat', '--quiet'];
  const readLog = (): Buffer =>
    execFileSync('journalctl', [...which, ...format], { stdio: 'pipe' });
  return tryOr(() => lastError(readLog().toString()), undefined);
}

/** Prefers a final error. Lines that are not JSON come from an agent that can't even log, as with invalid settings. */
export function lastError(log: string): LoggedError | undefined {
  const lines = log.split('\n').filter((line) => line.trim() !== '');
  const errors = lines.filter((line) => line.startsWith('{')).flatMap(errorIn);
  const ofAllStarts = lines.filter((line) => !line.startsWith('{'));
  // Each failed start prints the same first line, and the faults of earlier ones may be mended.
  const others = ofAllStarts.slice(ofAllStarts.lastIndexOf(ofAllStarts[0] ?? ''));
  // Of a crash, only the line with the error helps an operator.
  const hasStack = others.some((line) => /^\s*at .+:\d+:\d+/.test(line));
  const shown = hasStack ? others.filter((line) => /^\w*Error\b/.test(line)) : others;
  const plain = [...new Set(shown)].join(' ');
  const other = plain === '' ? errors.at(-1) : { text: plain, isFinal: false };
  return errors.findLast(({ isFinal }) => isFinal) ?? other;
}

function errorIn(line: string): LoggedError[] {
  const entry = tryOr(() => entrySchema.parse(JSON.parse(line)), undefined);
  if (entry === undefined) return [];
  const { level, msg, code, err, reason, fault, remedy } = entry;
  const cause = err?.message ?? reason ?? fault ?? remedy;
  if (cause === undefined) return [];
  const text = `${msg}: ${cause}${code === undefined ? '' : ` (${code})`}`;
  const isRefused =
    level === 'error' ? code !== undefined : code === 'host_conflict' || code === 'boot_replaced';
  const isPassing = passingCodes.includes(err?.code ?? code);
  return [{ text, isFinal: !isPassing && (level === 'fatal' || isRefused), isPassing }];
}
