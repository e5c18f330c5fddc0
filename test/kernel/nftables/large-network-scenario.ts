// Creates, checks, changes and removes two networks on one host, one of them large, with the libnftables that the test selects. Prints the
// observations; nftables-releases.trial.test.ts checks them.

import { hostNetns } from '@skein/kernel';
import { hostRoutes } from '@skein/netlink';
import { receivedIn, type OverlayShare } from '@skein/dataplane';
import { ReconciledHost } from '../support/reconciled-host';
import { sh } from '../support/shell';

sh(`mount -t tmpfs tmpfs /run; mkdir -p /run/netns; ip link set lo up
  ip link add eth0 type bridge; ip link set eth0 up; ip addr add 192.0.2.1/24 dev eth0
  ip netns add a; ip netns add b`);

const subnets = [
  { cidr: '10.1.0.0/24', gateway: '10.1.0.1' },
  { cidr: 'fd00:1::/64', gateway: 'fd00:1::1' },
];
const web = { id: 'web', vni: 100, mtu: 1450, subnets };
const loud = { ...web, id: 'loud', vni: 101, multicast: true, onHostLoss: 'fence' as const };

function endpoint(networkId: string, number: number, more: object): OverlayShare['endpoints'][0] {
  const addresses = [`10.1.0.${number}/24`, `fd00:1::${number}/64`];
  const mac = `02:42:0a:01:00:0${number}`;
  return { id: `${networkId}-${number}`, networkId, host: 'h1', addresses, mac, ...more };
}

const inWeb = [
  endpoint('web', 5, { sandbox: { netns: '/run/netns/a' } }),
  endpoint('web', 6, { host: 'h2' }),
  endpoint('web', 7, { engine: 'docker' }),
];
const inLoud = [
  endpoint('loud', 5, { sandbox: { netns: '/run/netns/b' } }),
  endpoint('loud', 6, { host: 'h2' }),
];
const hosts = [1, 2].map((number) => ({ id: `h${number}`, vtep: `192.0.2.${number}` }));
/** Enough hosts to make the commands very long. */
const crowd = Array.from({ length: 500 }, (_, at) => {
  const [high, low] = [Math.floor(at / 250), at % 250];
  const own = { id: `far-${at}`, networkId: 'loud', host: `far-${at}` };
  const mac = `02:42:0b:00:0${high}:${low.toString(16).padStart(2, '0')}`;
  const host = { id: own.host, vtep: `198.51.${high}.${low}` };
  return { host, endpoint: { ...own, mac, addresses: [`10.1.${high + 1}.${low}/16`] } };
});

const settings = {
  self: 'h1',
  vtep: '192.0.2.1',
  vxlanPort: 4789,
  netnsPrefix: 'sk-',
  hasProbes: true,
};
let host = new ReconciledHost(settings);

/** Opens the guard, and returns what a restarted agent then changes in it. */
async function guardAfterRestart(share: OverlayShare) {
  const faults = await host.openGuards();
  const { changes: found } = await host.check();
  const restarted = new ReconciledHost(settings);
  await host.kernel.close();
  const { changes } = await restarted.program(share);
  host = restarted;
  const isOpen = sh('ip netns exec sk-101 nft list set bridge skein-guard sk-heard').includes(
    'vxlan0',
  );
  return {
    faults,
    isOpen,
    changes: [...found, ...changes.filter((change) => change.includes('guard'))],
  };
}

const both = {
  hosts: [...hosts, ...crowd.map(({ host }) => host)],
  networks: [web, loud],
  endpoints: [...inWeb, ...inLoud, ...crowd.map((far) => far.endpoint)],
};
const narrow = { hosts, networks: [{ ...web, mtu: 1400 }], endpoints: inWeb };
const observed = {
  made: await host.program(both),
  again: await host.check(),
  guard: await guardAfterRestart(both),
  changed: await host.program(narrow),
  'changed again': await host.check(),
  received: receivedIn(await host.reconciler.read(hostNetns)).map(
    ({ vni, vtep }) => `${vni} ${vtep}`,
  ),
  routes: await hostRoutes(),
  gone: await host.program({ hosts: [], networks: [], endpoints: [] }),
  left: sh('ls /run/netns; nft list ruleset'),
};
process.stdout.write(JSON.stringify(observed));
