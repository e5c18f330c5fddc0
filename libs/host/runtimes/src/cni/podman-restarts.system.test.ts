// Which containers the agent starts after an outage, with a simulated API.

import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from '@jest/globals';
import type { Time } from '@skein/basics';
import { systemTime } from '@skein/machine';
import { silentLogger } from '@skein/messaging';
import { PodmanRestarts } from './podman-restarts';

it.each([
  ['always', 'exited', 1],
  ['unless-stopped', 'created', 1],
  ['always', 'running', 0],
  ['no', 'exited', 0],
])('with the policy %s, starts a container that is %s %d times', async (Name, Status, starts) => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-podman-'));
  const podmanSocket = join(folder, 'podman.sock');
  let pauses = 0;
  const isClusterUp = (): boolean => pauses >= 5;
  const started: object[] = [];
  const api = createServer(({ method, url }, response) => {
    if (method === 'POST') started.push({ url, isClusterUp: isClusterUp() });
    const HostConfig = { RestartPolicy: { Name } };
    response.end(JSON.stringify({ Name: 'db', State: { Status }, HostConfig }));
  });
  await new Promise<void>((resolve) => api.listen(podmanSocket, resolve));
  const after: Time['after'] = (_, run) => ((pauses += 1), run(), () => undefined);
  const time = { ...systemTime, after };
  const restarts = new PodmanRestarts({ podmanSocket, isClusterUp, time, logger: silentLogger });
  await Promise.all([restarts.failed('c1'), restarts.failed('c1')]);
  api.close();
  rmSync(folder, { recursive: true });
  const start = { url: '/v4.0.0/libpod/containers/c1/start', isClusterUp: true };
  expect(started).toEqual(Array(starts).fill(start));
});
