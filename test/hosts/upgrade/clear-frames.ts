// Captures the link between the hosts, and counts the VXLAN frames that anybody there can read.

import { createInterface } from 'node:readline';
import type { Hosts } from '@skein/application';

/** Enough to show that a network is clear. A capture of all its frames would slow the trial. */
const maxFrames = 1_000;

/** Resolves when the capture runs. The function ends it, and returns the counts by network. */
export async function countClearFrames(
  hosts: Hosts,
  networks: readonly string[],
): Promise<() => Promise<Record<string, number>>> {
  const stops = new Map<string, () => Promise<number>>();
  for (const network of networks) {
    const { vni } = JSON.parse(await hosts.on('h1', `skein network show ${network} --json`));
    stops.set(network, await capture(hosts, vni));
  }
  return async () => {
    const counts: Record<string, number> = {};
    for (const [network, stop] of stops) counts[network] = await stop();
    return counts;
  };
}

async function capture(hosts: Hosts, vni: number): Promise<() => Promise<number>> {
  // A VXLAN header on any port: its flag for a valid VNI, and the VNI.
  const filter = `udp[8] & 8 != 0 and udp[12:4] >> 8 == ${vni}`;
  const script = `tcpdump -Z root --immediate-mode -ni br0 -c ${maxFrames} -w /dev/null "$0" 2>&1 &
    cat; kill $! 2>/dev/null; wait`;
  const child = hosts.startOutside(['sh', '-c', script, filter]);
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const untilLine = async (pattern: RegExp): Promise<string> => {
    const { done, value } = await lines.next();
    if (done === true || /^tcpdump: (?!listening)/.test(value))
      throw new Error(`the capture has failed: ${value}`);
    return pattern.test(value) ? value : untilLine(pattern);
  };
  await untilLine(/listening on/);
  return async () => {
    child.stdin.end();
    return Number.parseInt(await untilLine(/ received by filter/));
  };
}
