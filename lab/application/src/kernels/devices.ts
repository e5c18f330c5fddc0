// A device that enters at the guest. Both ends of its tunnel are the guest's kernel.

import { demand, demandEqual, soon } from '../checks';
import { addressOf } from '../hosts';
import { guest, manager, type Container, type Pair } from './pair';

const network = 'roaming';
const near: Container = { host: guest, name: 'near', network };
const far: Container = { host: manager, name: 'far', network };

/** Creates the namespace `laptop`, and does there what resolvconf would do with the file. */
const enter = (file: string): string => `
umask 077; echo '${file}' >/root/all.conf; grep -v ^DNS /root/all.conf >/root/laptop.conf
mkdir -p /etc/netns/laptop
sed -n 's/^DNS = \\(.*\\), /nameserver \\1\\nsearch /p' /root/all.conf >/etc/netns/laptop/resolv.conf
ip netns add laptop; ip link add to-laptop up type veth peer name eth0 netns laptop
ip address add 203.0.113.1/24 dev to-laptop; ip -n laptop address add 203.0.113.2/24 dev eth0
ip -n laptop link set eth0 up; ip -n laptop route add ${addressOf(guest)} via 203.0.113.1
ip netns exec laptop wg-quick up /root/laptop.conf; ! pgrep -x wireguard-go`;

export async function devices(pair: Pair): Promise<string> {
  const { hosts } = pair;
  await pair.skein(`network create ${network} --subnet 10.98.0.0/24 --subnet fd98::/64`);
  for (const container of [near, far]) await pair.start(container);
  const add = `device add ${network} laptop --host ${guest} --wait 30000`;
  await hosts.on(guest, enter(await pair.skein(add)));
  const fetch = (target: string): Promise<string> =>
    hosts.on(guest, `ip netns exec laptop timeout 10 busybox wget -qO- http://${target}/ || true`);
  for (const container of [near, far]) {
    const { name } = container;
    const shown = await pair.inNetworkOf(container, 'ip -6 -o address show eth0 scope global');
    for (const target of [name, await pair.addressOf(container), `[${/fd98:[^/]+/.exec(shown)}]`])
      await soon(async () => demandEqual(`the page at ${target}`, await fetch(target), name));
  }
  const listed = await pair.skein(`device list ${network}`);
  demand(listed.includes('connected'), `the list shows no handshake: ${listed}`);

  const ping = 'ping -c 1 -W 5 laptop >/dev/null 2>&1 && echo open || echo closed';
  demandEqual('the device without a rule', await pair.inside(far, ping), 'closed');
  await pair.skein(`policy allow ${network} --from name=far --to device=laptop`);
  await soon(async () => demandEqual('the device', await pair.inside(far, ping), 'open'));
  demandEqual('the device for another container', await pair.inside(near, ping), 'closed');

  await pair.skein(`device remove ${network} laptop --wait 30000`);
  demandEqual('the page after the removal', await fetch(await pair.addressOf(far)), '');
  await hosts.on(guest, 'ip netns delete laptop');
  return "wg-quick reached containers on both hosts through the kernel's WireGuard, until the removal";
}
