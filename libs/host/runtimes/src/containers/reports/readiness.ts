// Whether a container can serve. Pure.

import type { Readiness } from '@skein/contracts';
import { isAlive, type Container } from '../container';
import { skeinLabels } from '../container-labels';

/**
 * With the value `ignore`, for containers that become healthy only when they have found each other.
 */
const healthLabel = 'skein.health';

/** A pod can serve if it has a running member, and all its running containers can serve. */
export function readinessOf(container: Container): Readiness {
  if (!isAlive(container)) return container.state === 'created' ? 'starting' : 'stopped';
  const { members = [] } = container.pod ?? {};
  const running = [container, ...members].filter(isAlive);
  const unready = running.map(ownReadiness).find((readiness) => readiness !== 'ready');
  if (unready !== undefined) return unready;
  if (container.pod === undefined || members.some(isAlive)) return 'ready';
  return members.some(({ state }) => state === 'stopped') ? 'unhealthy' : 'starting';
}

function ownReadiness({ state, health, labels }: Container): Readiness {
  if (state === 'stopping' || state === 'paused') return state;
  if (skeinLabels(labels)[healthLabel]?.toLowerCase() === 'ignore') return 'ready';
  return health === 'starting' || health === 'unhealthy' ? health : 'ready';
}
