// Changes a network's namespace and its sandbox by hand. Prints whether the watch noticed each change; netlink-watch.test.ts checks it.

import { hostNetns } from '@skein/kernel';
import { eventually } from '@skein/waiting';
import { NetlinkWatch } from '../../../apps/host-agent/src/netlink/netlink-watch';
import { cases } from './netlink-watch-cases';
import { sh } from '../support/shell';

// Without IPv6, the kernel adds no addresses and routes of its own.
sh(`mount -t tmpfs tmpfs /run; mkdir -p /run/netns
  for name in network sandbox; do
    ip netns add $name
    ip netns exec $name sh -c 'echo 1 > /proc/sys/net/ipv6/conf/default/disable_ipv6'
  done
  ip -n network link add br0 type bridge; ip -n network link add vx0 type vxlan id 7 dstport 4789
  ip -n network link add port master br0 type veth peer name eth0 netns sandbox
  ip -n network link add up0 type veth peer name up1 netns sandbox
  ip -n network addr add 10.5.0.1/24 dev up0; ip -n network link set up0 up
  ip -n sandbox addr add 10.5.0.2/24 dev up1; ip -n sandbox link set up1 up
  # The kernel announces a carrier up to a second later.
  for name in network sandbox; do until ip -n $name link show | grep -q 'state UP'; do sleep 0.05; done; done
  ip -n sandbox link set lo up; ip -n network link show`);

const watch = new NetlinkWatch((netns) => `/run/netns/${netns}`);
await watch.start();
const hasChanged = (): boolean => watch.changed(new Set([hostNetns, 'network'])).length > 0;

const noticed: Record<string, boolean> = {};
for (const [command] of cases) {
  await eventually(() => !hasChanged());
  sh(command);
  noticed[command] = hasChanged();
}
process.stdout.write(JSON.stringify(noticed));
process.exit(0);
