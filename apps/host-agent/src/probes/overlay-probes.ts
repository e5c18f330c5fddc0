// Opens the socket for probes in a network's namespace.

import { closeSync, openSync, readSync } from 'node:fs';
import { inNamespace, loadLibc } from '@skein/netlink';
import { bindSockets, closeSockets } from '@skein/resolver';
import type { OpenProbeSocket } from './prober';

/** Open only on the addresses of the probes. */
export const probePort = 7_947;
const buffer = Buffer.alloc(16_384);

export function probeSockets(pathOf: (netns: string) => string): OpenProbeSocket {
  return async ({ netns, address }, on) => {
    const place = { netns: pathOf(netns), addresses: [address], port: probePort };
    const bound = await bindSockets({ ...place, hasStreams: false });
    const [socket] = bound.datagrams;
    if (socket === undefined) throw new Error('no socket was opened');
    const counters = await openCounters(place.netns).catch((thrown: unknown) => {
      closeSockets(bound);
      throw thrown;
    });
    /** What the counters will say if only probes are sent. */
    let expected = 0;
    let isClosed = false;
    const close = (): void => {
      if (!isClosed) closeSync(counters);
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
        expected += 1;
        if (!isClosed) socket.send(frame, probePort, to, () => undefined);
      },
      wasUsed: () => {
        const before = expected;
        expected = isClosed ? before : framesToOtherHosts(counters);
        return expected > before;
      },
      close,
    };
  };
}

/** The file stays that of the namespace in which it was opened. */
async function openCounters(netns: string): Promise<number> {
  return inNamespace(await loadLibc(), netns, () => openSync('/proc/thread-self/net/dev', 'r'));
}

/** The tenth number of a device is that of its sent frames. */
function framesToOtherHosts(counters: number): number {
  let text = '';
  for (let size = 1; size > 0; text += buffer.toString('latin1', 0, size))
    size = readSync(counters, buffer, 0, buffer.length, text.length);
  const sent = text.matchAll(/^ *vxlan\d:(?: *\d+\b){9} +(\d+)/gm);
  return [...sent].reduce((sum, [, frames]) => sum + Number(frames), 0);
}
