// Forgets the tracked connections whose egress route has changed. Their packets take the new path
// at once, but with the source address of the old one. So a UDP flow would never get an answer
// again, and a TCP client would not get the reset of its server.

import { egressPurpose, type DesiredState } from '@skein/dataplane';
import type { Change, Connections } from '@skein/kernel';
import type { Logger } from '@skein/messaging';

interface Options {
  /** Undefined if the kernel carries no traffic. */
  readonly connections: Connections | undefined;
  readonly desired: DesiredState;
  readonly logger: Logger;
}

/** The choice of another egress host changes no source address. */
function mayReroute({ object }: Change): boolean {
  if (object.kind === 'element') return object.set.startsWith('sk-from-');
  if (object.kind === 'table') return object.table.endsWith(egressPurpose);
  return (
    object.kind === 'chain' && object.purpose === egressPurpose && object.name === 'prerouting'
  );
}

/** Call with the changes that were made. Its time grows with the traffic. Never rejects. */
export async function forgetRerouted(made: readonly Change[], options: Options): Promise<void> {
  const { connections, desired, logger } = options;
  for (const netns of new Set(made.filter(mayReroute).map(({ object }) => object.netns))) {
    await connections
      ?.forgetOutbound(netns, (openings) => desired.reroutedAmong(netns, openings))
      .catch((thrown: unknown) => {
        logger.failed('reroute connections', { netns, fault: String(thrown) });
      });
  }
}
