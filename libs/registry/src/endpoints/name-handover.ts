// When the holder of a shared name is detached or renamed, gives the name to an endpoint that shares it. So a container that replaces
// another gets its name, in every runtime. Resolvers do not wait for this: they answer with shared names too.

import { describeOwnContract, SkeinError } from '@skein/contracts';
import { Deadline } from '@skein/messaging';
import { sharedNamesOf } from '@skein/share';
import type { Needs } from '../needs';
import type { OwnEndpoints } from './own-endpoints';
import { PeriodicTask } from '../periodic-task';

export interface NameHandoverOptions extends Needs<'view' | 'time' | 'logger'> {
  readonly ownEndpoints: OwnEndpoints;
}

const intervalMs = 1_000;
const updateTimeoutMs = 5_000;

export class NameHandover extends PeriodicTask {
  constructor(private readonly options: NameHandoverOptions) {
    super(options.time, intervalMs, () => this.handOverFree());
  }

  /** Never rejects. */
  async handOverFree(): Promise<void> {
    const { view, ownEndpoints, time, logger } = this.options;
    for (const endpoint of view.endpointsWithSharedNames()) {
      const isFree = (name: string): boolean => !view.endpointNamed(endpoint.networkId, name);
      if (!sharedNamesOf(endpoint).some(isFree)) continue;
      const { host, networkId: network, id: endpointId } = endpoint;
      const deadline = Deadline.after(updateTimeoutMs, () => time.monotonicMs());
      const context = { requestId: 'name-handover', subject: describeOwnContract.verb, deadline };
      // An empty description assigns the stored names again.
      await ownEndpoints
        .describe({ host, network, endpointId }, context)
        .catch((thrown: unknown) => {
          if (SkeinError.from(thrown).code === 'endpoint_not_found') return;
          const facts = { endpoint: endpointId, error: String(thrown) };
          logger.failed('give an endpoint a name that is free', facts);
        });
    }
  }
}
