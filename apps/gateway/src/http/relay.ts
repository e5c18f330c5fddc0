// Lets hosts that can open only TLS connections reach this manager through the gateway's port.

import type { Server } from 'node:http';
import { isRelayRequest, RelayServer } from '@skein/tcp-relay';
import type { EnrolmentFile } from '../access/enrolment-file';

/**
 * Returns a function that closes the connections. A cluster that was set up by hand has no relay.
 */
export function serveRelay(
  server: Server,
  enrolment: EnrolmentFile,
  { address, tunnelPort }: { readonly address: string; readonly tunnelPort: number },
): () => void {
  if (!enrolment.exists) return () => undefined;
  const relay = new RelayServer(() => {
    const { ports, gossipKeys } = enrolment.read();
    return { address, ports: { ...ports, tunnel: tunnelPort }, gossipKeys };
  });
  // Other requests with the header `Upgrade` stay ordinary ones.
  Object.assign(server, { shouldUpgradeCallback: isRelayRequest });
  server.on('upgrade', (request, socket, head) => void relay.accept(request, socket, head));
  return () => relay.close();
}
