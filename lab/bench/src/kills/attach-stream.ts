// Attaches at a steady rate, whether earlier ones have been answered or not, as many independent clients would send them. A client
// that loses its connection to the gateway connects again and repeats its request; every other failure counts.

import { setTimeout as delay } from 'node:timers/promises';
import { SkeinError } from '@skein/contracts';
import type { Stack } from '@skein/harness';

export interface Attach {
  readonly ms: number;
  /** Error code of an attach that failed. */
  readonly code?: string;
  /** How often the client had to connect again. */
  readonly reconnects: number;
}

export interface AttachStreamOptions {
  readonly count: number;
  readonly perSecond: number;
  readonly networks: readonly string[];
  readonly hosts: readonly string[];
  /** Called when the request of this number has just been sent. */
  readonly sent: (number: number) => void;
}

/** How long an attach waits for the hosts. */
const waitMs = 500;
/** Longer than any deadline within Skein. */
const timeoutMs = 30_000;
const reconnectPauseMs = 50;

/** Resolves when the last attach has been answered or has failed. */
export async function attachSteadily(
  { cluster }: Pick<Stack, 'cluster'>,
  options: AttachStreamOptions,
): Promise<Attach[]> {
  const { count, perSecond, networks, hosts, sent } = options;
  const startedAt = performance.now();
  const attaches: Promise<Attach>[] = [];
  for (let number = 0; number < count; number += 1) {
    const dueMs = startedAt + (number * 1_000) / perSecond - performance.now();
    if (dueMs > 0) await delay(dueMs);
    const network = networks[number % networks.length] ?? '';
    const host = hosts[number % hosts.length] ?? '';
    attaches.push(attach(`${cluster.url}/v1/networks/${network}/endpoints`, cluster.token, host));
    sent(number);
  }
  return Promise.all(attaches);
}

async function attach(url: string, token: string, host: string): Promise<Attach> {
  const startedAt = performance.now();
  const signal = AbortSignal.timeout(timeoutMs);
  for (let reconnects = 0; ; reconnects += 1) {
    const ended = (code?: string): Attach => ({
      ms: performance.now() - startedAt,
      reconnects,
      ...(code === undefined ? {} : { code }),
    });
    try {
      const response = await fetch(`${url}?wait=${waitMs}`, {
        method: 'POST',
        headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
        body: JSON.stringify({ host }),
        signal,
      });
      const body: unknown = await response.json();
      return response.ok ? ended() : ended(SkeinError.fromBody(body).code);
    } catch {
      if (signal.aborted) return ended('no_answer');
      await delay(reconnectPauseMs);
    }
  }
}
