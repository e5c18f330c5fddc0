// Serves the agent's status to root on its own machine.

import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import type { Programmer } from '@skein/agent';
import type { LocalStatus, Reachability } from '@skein/contracts';
import { listenAt, statusSocketName } from '@skein/machine';
import type { Logger } from '@skein/messaging';

export interface StatusSources {
  readonly hostId: string;
  readonly programmer: Pick<Programmer, 'share' | 'programmed' | 'faults'>;
  readonly heartbeats: { readonly trouble: string | undefined; readonly awaitsRestore: boolean };
  readonly link: { readonly aloneSince: number | undefined };
  readonly prober: { report(): Reachability[] };
}

/** Returns a function that closes the socket. Never rejects: the host works without it. */
export async function serveStatus(
  folder: string,
  sources: StatusSources,
  logger: Logger,
): Promise<() => void> {
  const server = createServer((socket) => {
    socket.on('error', () => undefined).end(JSON.stringify(statusOf(sources)));
  });
  server.on('error', () => undefined);
  try {
    await listenAt(join(folder, statusSocketName), (path) =>
      once(server.listen(path), 'listening'),
    );
  } catch (thrown) {
    logger.warn({ fault: String(thrown) }, 'failed to open the status socket');
  }
  return () => void server.close();
}

function statusOf({ hostId, programmer, heartbeats, link, prober }: StatusSources): LocalStatus {
  const { share, programmed, faults } = programmer;
  const nameOf = (id: string): string => share.networks.find((each) => each.id === id)?.name ?? id;
  const { awaitsRestore } = heartbeats;
  const reason = awaitsRestore
    ? "the cluster was restored, and waits for other hosts: 'skein doctor' on a manager names them"
    : 'the registry has sent no state yet';
  const withoutShare = programmed.revision > 0 ? undefined : reason;
  return {
    host: hostId,
    trouble: heartbeats.trouble ?? withoutShare,
    ...(awaitsRestore && { awaitsRestore }),
    withoutManagerSince: link.aloneSince,
    faults: faults.map(({ endpointId, vni, code, message }) => {
      const endpoint = share.endpoints.find(({ id }) => id === endpointId);
      const network = share.networks.find(
        (each) => each.vni === vni || each.id === endpoint?.networkId,
      );
      return { network: network?.name, endpoint: endpoint?.name, code, message };
    }),
    paths: prober.report().map((path) => ({ ...path, network: nameOf(path.network) })),
  };
}
