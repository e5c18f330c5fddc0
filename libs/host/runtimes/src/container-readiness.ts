// Whether a container can serve, from the state that Docker or Podman reports. Pure.

import type { Readiness } from '@skein/contracts';
import { skeinLabels } from './container-labels';

export interface ContainerState {
  readonly isPaused: boolean;
  readonly isStopping: boolean;
  /** The result of its health check, in the runtime's words. Absent or empty: it has none. */
  readonly health?: string | undefined;
  readonly labels: Readonly<Record<string, string>>;
}

/** With the value `ignore`, for containers that become healthy only when they have found each other. */
const healthLabel = 'skein.health';

export function containerReadiness(state: ContainerState): Readiness {
  const { isPaused, isStopping, health, labels } = state;
  if (isStopping) return 'stopping';
  if (isPaused) return 'paused';
  if (skeinLabels(labels)[healthLabel]?.toLowerCase() === 'ignore') return 'ready';
  return health === 'starting' || health === 'unhealthy' ? health : 'ready';
}
