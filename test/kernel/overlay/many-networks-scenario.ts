// Two hundred networks with the same subnet on one host, in private namespaces. Prints the observations and durations;
// many-networks.trial.test.ts checks them.

import type { OverlayShare } from '@skein/dataplane';
import { HostProcess } from '../support/host-process';
import { sh } from '../support/shell';

const count = 200;

sh(`mount -t tmpfs tmpfs /run; mkdir -p /run/netns; ip link set lo up
  ip netns add h1; ip link add u1 type veth peer name eth0 netns h1; ip link set u1 up
  ip -n h1 link set lo up; ip -n h1 link set eth0 up; ip -n h1 addr add 192.0.2.1/24 dev eth0
  for c in $(seq ${count}); do echo netns add c$c; done | ip -batch -`);

const indices = Array.from({ length: count }, (_, index) => index + 1);
const share: OverlayShare = {
  hosts: [
    { id: 'h1', vtep: '192.0.2.1' },
    { id: 'h2', vtep: '192.0.2.2' },
  ],
  networks: indices.map((index) => ({
    id: `n${index}`,
    vni: 1_000 + index,
    mtu: 1450,
    subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1' }],
  })),
  endpoints: indices.flatMap((index) => [
    {
      id: `a${index}`,
      networkId: `n${index}`,
      host: 'h1',
      addresses: ['10.1.0.5/24'],
      mac: '02:42:0a:01:00:05',
      sandbox: { netns: `/run/netns/c${index}` },
    },
    {
      id: `b${index}`,
      networkId: `n${index}`,
      host: 'h2',
      addresses: ['10.1.0.6/24'],
      mac: '02:42:0a:01:00:06',
    },
  ]),
};

const host = new HostProcess('h1', '192.0.2.1');
const cold = await host.program(share);
const again = await host.check();
const gatewayOf = (index: number) =>
  sh(
    `nsenter --net=/run/netns/c${index} ping -c 1 -W 5 10.1.0.1 >/dev/null && echo yes || echo no`,
  );
const gateways = [1, 100, count].map(gatewayOf);
const gone = await host.program({ hosts: [], networks: [], endpoints: [] });
host.stop();
process.stdout.write(
  JSON.stringify({
    faults: [...cold.faults, ...gone.faults],
    again: again.changes,
    gateways,
    left: sh(`ls /run/netns | grep -c '^sk-' || true`),
    ms: { programmed: cold.tookMs, lookedAt: again.tookMs, removed: gone.tookMs },
  }),
);
process.exit(0);
