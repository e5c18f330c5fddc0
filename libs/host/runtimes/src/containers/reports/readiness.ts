// Whether a container can serve. Pure.

import type { Readiness } from '@skein/contracts';
import { isAlive, type Container } from '../container';
import { skeinLabels } from '../container-labels';

/**
 * With the value `ignore`, for containers that become healthy only when they have found each other.
 */
const healthLabel = 'skein.health';

/** A pod can serve if all its running containers can. */
export function readinessOf(container: Container): Readiness {
  if (!isAlive(container)) return container.state === 'created' ? 'starting' : 'stopped';
  const running = [container, ...(container.pod?.members ?? [])].filter(isAlive);
  return running.map(ownReadiness).find((readiness) => readiness !== 'ready') ?? 'ready';
}

function ownReadiness({ state, health, labels }: Container): Readiness {
  if (state === 'stopping' || state === 'paused') return state;
  if (skeinLabels(labels)[healthLabel]?.toLowerCase() === 'ignore') return 'ready';
  return health === 'starting' || health === 'unhealthy' ? health : 'ready';
}
