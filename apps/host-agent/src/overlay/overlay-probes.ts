// Opens the socket for probes in a network's namespace.

import { existsSync } from 'node:fs';
import type { OpenProbeSocket } from '@skein/agent';
import { bindSockets, closeSockets } from '@skein/resolver';

/** Open only on the addresses of the probes. */
const probeUdpPort = 7_947;
const ipv6File = '/proc/net/if_inet6';

/**
 * Whether the kernel supports IPv6, which probes need. IPv6 may be disabled in this namespace, as in many containers, but the
 * namespaces of networks start with the kernel's defaults.
 */
export const hasIpv6 = (): boolean => existsSync(ipv6File);

export function probeSockets(pathOf: (netns: string) => string): OpenProbeSocket {
  return async ({ netns, address }, on) => {
    const place = { netns: pathOf(netns), addresses: [address], port: probeUdpPort };
    const bound = await bindSockets({ ...place, hasStreams: false });
    const [socket] = bound.datagrams;
    if (socket === undefined) throw new Error('no socket was opened');
    let isClosed = false;
    const close = (): void => {
      isClosed = true;
      closeSockets(bound);
    };
    socket.on('message', (frame, { address: from }) => on.frame(frame, from));
    socket.on('error', () => {
      close();
      on.gone();
    });
    return {
      send: (frame, to) => {
        if (!isClosed) socket.send(frame, probeUdpPort, to, () => undefined);
      },
      close,
    };
  };
}
