// Waits until the hosts of a local cluster have registered, which takes a moment after their agents have started.

import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { SkeinError } from '@skein/errors';

const timeoutMs = 20_000;

/** Resolves when `count` hosts are up. Otherwise throws `unavailable` with the number of those that are. */
export async function hostsUp(
  url: string,
  token: string,
  count: number,
  signal?: AbortSignal,
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const up = await countUp(url, token);
    if (up === count) return;
    if (performance.now() > deadline) {
      throw new SkeinError('unavailable', `${up} of ${count} hosts came up in ${timeoutMs} ms`);
    }
    signal?.throwIfAborted();
    await delay(50);
  }
}

async function countUp(url: string, token: string): Promise<number> {
  // Not `fetch`: loading it would take CPU time from the services that are starting.
  const request = get(`${url}/v1/hosts?limit=1000`, {
    headers: { authorization: `Bearer ${token}` },
  });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const { hosts = [] } = (await json(response)) as { hosts?: { state: string }[] };
  return hosts.filter((host) => host.state === 'up').length;
}
