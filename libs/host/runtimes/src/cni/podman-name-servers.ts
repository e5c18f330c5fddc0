// Tells the resolver the `--dns` of a container that Podman is starting.

import { existsSync } from 'node:fs';
import type { NameFeed } from '@skein/resolver';
import type { Needs } from '../needs';
import type { InterfaceSpec } from './container-interfaces';
import { podmanClient } from './podman-api';
import { PodmanInspections } from './podman-inspections';

interface NameServerOptions extends Needs<'logger'> {
  readonly names: Pick<NameFeed, 'expectServers' | 'useServers'>;
  readonly podmanSocket?: string | undefined;
  readonly maxBytes?: number;
}

/** Does not wait for Podman, which answers only when it has started the container. */
export async function findNameServers(
  { names, podmanSocket = '', maxBytes, logger }: NameServerOptions,
  { containerId, netns }: Pick<InterfaceSpec, 'containerId' | 'netns'>,
): Promise<void> {
  if (!existsSync(podmanSocket)) return;
  await names.expectServers(netns);
  const client = podmanClient(podmanSocket, { maxBytes });
  void new PodmanInspections(client)
    .nameServersOf(containerId)
    .catch((thrown: unknown) => {
      // `PodmanReporter` asks again, unless the container has already been removed.
      logger.debug({ fault: String(thrown) }, 'failed to find the name servers of a container');
      return [];
    })
    .then((servers) => names.useServers(netns, servers))
    .finally(() => client.close());
}
