// Tunes the underlay of a local cluster for BIG TCP, as an operator tunes network cards. All connections use this underlay, Swarm's too.
// Only the underlay is changed: each overlay decides about its own devices.

import type { HostView } from '@skein/contracts';
import { netnsOfHost, underlayPort } from '@skein/local-cluster';
import { setGsoMaxBytes } from '@skein/netlink';
import { bigTcpBytes } from '@skein/dataplane';
import type { Place, Places, Stack } from '@skein/harness';
import { waitFor } from '../bench-run';

/** Returns when Skein's interfaces in `ends` take large packets. Returns the reason if this machine has no BIG TCP, otherwise null. */
export async function tuneUnderlay(
  stack: Stack,
  places: Places,
  ends: readonly Place[],
): Promise<string | null> {
  const { hosts } = (await stack.ask('GET', '/v1/hosts')) as { hosts: HostView[] };
  if (!hosts.every(({ features }) => features?.includes('big-tcp-capable'))) {
    return "this kernel's VXLAN devices take no packets above 64 KiB";
  }
  const world = `/proc/${stack.cluster.record.supervisor.pid}`;
  const ids = hosts.map(({ id }) => id);
  await setGsoMaxBytes(ids.map(underlayPort), bigTcpBytes, `${world}/ns/net`);
  for (const id of ids) {
    await setGsoMaxBytes(['eth0'], bigTcpBytes, `${world}/root/run/netns/${netnsOfHost(id)}`);
  }
  for (const end of ends) {
    await waitFor('the agents to turn on BIG TCP', async () =>
      (await places.run(end, ['ip', '-d', 'link'])).includes(`gso_max_size ${bigTcpBytes}`),
    );
  }
  return null;
}
