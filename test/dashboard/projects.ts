// Endpoints with the names that Compose gives to containers, for the tests of the page.

import { expect } from '@jest/globals';
import type { Stack } from '@skein/harness';

/** `replicas` has the number of containers on h1, h2 and h3. */
export function containers(project: string, service: string, replicas: readonly number[]) {
  return replicas
    .flatMap((count, index) => Array<string>(count).fill(`h${index + 1}`))
    .map((host, index) => ({ host, service, name: `${project}-${service}-${index + 1}` }));
}

export async function createNetwork(
  stack: Stack,
  name: string,
  endpoints: readonly object[],
): Promise<void> {
  await stack.call('POST', '/v1/networks', { name });
  const { status } = await stack.call('POST', `/v1/networks/${name}/endpoints:batch`, {
    endpoints,
  });
  expect(status).toBe(201);
}
