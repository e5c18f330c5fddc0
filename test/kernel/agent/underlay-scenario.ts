// Starts an agent's view of its underlay on several kinds of links, with and without the permission to tune them. Prints the observations;
// underlay.test.ts checks them.

import { silentLogger } from '@skein/messaging';
import { NetlinkKernel, underlayLinkOf } from '@skein/netlink';
import { tryKernel } from '../../../apps/host-agent/src/underlay/kernel-abilities';
import { Underlay } from '../../../apps/host-agent/src/underlay/underlay';
import { sh } from '../support/shell';

sh(`mount -t tmpfs tmpfs /run; ip link set lo up; ip addr add 192.0.2.9/32 dev lo
  ip link add card mtu 9000 type veth peer name cable; ip link add joined type bridge
  ip link set card master joined; ip addr add 192.0.2.1/24 dev joined`);

const kernel = new NetlinkKernel({ netnsDir: '/run/netns', netnsPrefix: 'sk-' });

async function start(vtep: string, mayTune: boolean) {
  const settings = { self: 'h1', vtep, vxlanPort: 4_789, netnsPrefix: 'sk-' };
  const underlay = new Underlay({
    vtep,
    mayTune,
    mtu: undefined,
    logger: silentLogger,
    tryKernel: () => tryKernel(kernel, settings),
    onChange: () => undefined,
  });
  await underlay.start();
  underlay.stop();
  const { mtu, features, gsoMaxBytes } = underlay;
  const { devices = [] } = (await underlayLinkOf(vtep)) ?? {};
  const limits = devices.map((device) => `${device.name} ${device.gsoMaxBytes}`);
  return { mtu, features, gsoMaxBytes, limits };
}

const observed = {
  untouched: await start('192.0.2.1', false),
  tuned: await start('192.0.2.1', true),
  loopback: await start('192.0.2.9', true),
  left: [...(await kernel.namespaces()), sh('ip link show type vxlan')],
};
await kernel.close();
process.stdout.write(JSON.stringify(observed));
