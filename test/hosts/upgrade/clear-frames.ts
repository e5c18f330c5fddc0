// Captures the link between the hosts, and counts the VXLAN frames that anybody there can read.

import { once } from 'node:events';
import { expect } from '@jest/globals';
import type { Hosts } from '@skein/application';
import { eventually } from '@skein/waiting';

interface Captured {
  readonly count: number;
  /** What tcpdump has printed: each frame with its time and its addresses. */
  readonly output: string;
}

/** Enough to show that a network is clear. A capture of all its frames would slow the trial. */
const maxFrames = 1_000;

/** Resolves when the capture runs. The function ends it. */
export async function captureClearFrames(
  hosts: Hosts,
  network: string,
): Promise<() => Promise<Captured>> {
  const { vni } = JSON.parse(await hosts.on('h1', `skein network show ${network} --json`));
  // A VXLAN header on any port: its flag for a valid VNI, and the VNI.
  const filter = `udp[8] & 8 != 0 and udp[12:4] >> 8 == ${vni}`;
  const script = `tcpdump -Z root --immediate-mode -lni br0 -c ${maxFrames} "$0" 2>&1 &
    cat; kill $! 2>/dev/null; wait`;
  const child = hosts.startOutside(['sh', '-c', script, filter]);
  let output = '';
  child.stdout.on('data', (part: Buffer) => (output += part.toString()));
  const closed = once(child, 'close');
  await eventually(() => expect(output).toContain('listening on'));
  return async () => {
    child.stdin.end();
    await closed;
    // The count "received by filter" includes frames that came before tcpdump had set its filter.
    const [, count] = /^(\d+) packets? captured/m.exec(output) ?? [];
    if (count === undefined) throw new Error(`the capture has failed: ${output}`);
    return { count: Number(count), output };
  };
}
