// The first manager is behind 1:1 NAT, and keeps its state in an external etcd.

import { soon } from '../checks';
import { joinCommandIn } from '../host-setup';
import { addressOf, internetAddress } from '../hosts';
import type { Story } from './reader';

const inside = '192.168.1.1';
const ADDRESS = addressOf('h1');
const store = `--store etcd://${internetAddress}:2379`;

/** The host translates its own packets. No other machine has a route to its inner address. */
const translate = `ip address add ${inside}/32 dev eth0; nft '
  add table ip cloud
  add chain ip cloud in { type nat hook prerouting priority -100; }
  add chain ip cloud out { type nat hook postrouting priority 100; }
  add rule ip cloud in ip daddr ${ADDRESS} dnat to ${inside}
  add rule ip cloud out oifname eth0 ip saddr ${inside} snat to ${ADDRESS}'`;

export const nat: Story = {
  async init(reader) {
    const url = `http://${internetAddress}:2379`;
    const etcd = `exec "$1" --data-dir "$world/etcd" --listen-client-urls ${url} --advertise-client-urls ${url} 2>&1`;
    reader.hosts.startScript(etcd, await reader.provide('etcd'));
    await reader.addMachines('h1', 'h2');
    await soon(() => reader.run('h1', `${translate}; busybox wget -qO - ${url}/health`));
    await reader.skein(`init --address ${inside} ${store}`);
  },

  async join(reader) {
    const taken = await reader.refused('h2', `skein init ${store}`, 'already holds');
    const TOKEN = await reader.newToken();
    const join = reader.advice({ 'setup/etcd-check: skein join': taken }, { TOKEN });
    const printed = await reader.follow(
      'h1',
      { 'machine/gateway-contact: skein init --public-address': await reader.refused('h2', join) },
      { ADDRESS },
    );
    await reader.run('h2', joinCommandIn(printed));
    await reader.untilHosts('h1 up manager, h2 up');
  },
};
