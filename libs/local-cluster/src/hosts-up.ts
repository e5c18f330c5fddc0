// Waits until the hosts of a local cluster have registered, which takes a moment after their agents have started.

import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import type { HostView } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { sendRequest } from '@skein/machine';

type ListedHost = Pick<HostView, 'name' | 'state' | 'reason' | 'heldBackMs'>;

const timeoutMs = 120_000;

/** Resolves when `count` hosts are up. Otherwise throws `unavailable` with the reason for each of the others. */
export async function hostsUp(
  url: string,
  token: string,
  count: number,
  signal?: AbortSignal,
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const hosts = await listHosts(url, token);
    const up = typeof hosts === 'string' ? 0 : hosts.filter(({ state }) => state === 'up').length;
    if (up === count) return;
    if (performance.now() > deadline) {
      const why = typeof hosts === 'string' ? hosts : whyNotUp(hosts, count);
      const message = `${up} of ${count} hosts came up in ${timeoutMs} ms: ${why}`;
      throw new SkeinError('unavailable', message);
    }
    signal?.throwIfAborted();
    await delay(50);
  }
}

/** The hosts, or why they can't be listed. */
async function listHosts(url: string, token: string): Promise<ListedHost[] | string> {
  const response = await sendRequest(`${url}/v1/hosts?limit=1000`, {
    headers: { authorization: `Bearer ${token}` },
    // Node's own agent can follow HTTP_PROXY.
    agent: false,
  });
  const body = (await json(response)) as { hosts?: ListedHost[]; detail?: string };
  return body.hosts ?? `the gateway answered ${response.statusCode}: ${body.detail}`;
}

function whyNotUp(hosts: readonly ListedHost[], count: number): string {
  const reasons = hosts
    .filter(({ state }) => state !== 'up')
    .map(({ name, reason = 'reason unknown', heldBackMs }) =>
      heldBackMs === undefined
        ? `${name} is down (${reason})`
        : `${name} is flapping and stays down for ${Math.ceil(heldBackMs / 1_000)} s more`,
    );
  if (hosts.length < count) reasons.push(`${count - hosts.length} did not register`);
  return reasons.join('; ');
}
