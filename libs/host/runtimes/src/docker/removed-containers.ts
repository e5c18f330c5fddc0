// Finds the kept addresses that no container of the engine will ask for again. Pure.

import type { OwnEndpoint } from '@skein/agent';
import type { ContainerSummary } from './engine-api';
import type { PluginState } from './plugin-core';
import { nameOf } from './starting-containers';

/** Their container has been removed, has left the network, or runs there with other addresses. */
export function withoutFuture(
  stopped: readonly OwnEndpoint[],
  containers: readonly ContainerSummary[],
  { bindings, holds }: PluginState,
): OwnEndpoint[] {
  const inUse = new Set([...holds.values()].map(({ engineId }) => engineId));
  const mayReturn = ({ networkId, container }: OwnEndpoint, listed: ContainerSummary): boolean => {
    if (listed.Id !== container?.id && nameOf(listed) !== container?.name) return false;
    // The list shows the network of a container only when it has run there.
    return (listed.NetworkSettings?.Networks ?? []).some(
      ({ NetworkID, EndpointID }) =>
        NetworkID === '' ||
        (bindings.get(NetworkID)?.network === networkId && !inUse.has(EndpointID)),
    );
  };
  return stopped.filter(
    (own) => own.engine === 'docker' && !containers.some((listed) => mayReturn(own, listed)),
  );
}
