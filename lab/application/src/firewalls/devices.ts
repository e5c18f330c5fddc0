// A device as a row and a column of the table. It sends everything into its tunnel, whatever its
// file says, so only the host decides what it reaches.

import { advised } from '@skein/advice';
import { demandEqual, soon } from '../checks';
import { places, privatePort, type Place } from './places';
import type { Site } from './table';

const laptop: Place = { name: 'laptop', kind: 'machine', network: 'shop' };

/** The name of the tunnel sorts before `eth0`, so the table takes its addresses. */
const enter = `
ip netns add laptop; ip link add far0 up type veth peer name eth0 netns laptop
ip address add 203.0.113.1/24 dev far0; ip -n laptop address add 203.0.113.2/24 dev eth0
ip -n laptop link set eth0 up; ip -n laptop link set lo up
sed -e /^DNS/d -e '1a Table = off' -e 's|^AllowedIPs.*|AllowedIPs = 0.0.0.0/0, ::/0|' -i /root/cable.conf
systemd-run -q --wait -p KillMode=none nsenter --net=/run/netns/laptop wg-quick up /root/cable.conf
for family in -4 -6; do ip -n laptop $family route add default dev cable; done
mkdir -p /srv/laptop; echo laptop >/srv/laptop/index.html
ip netns exec laptop busybox httpd -p ${privatePort} -h /srv/laptop >/dev/null 2>&1`;

const cellsOf = (from: string, ...targets: string[]): string[] =>
  targets.flatMap((to) => ['ipv4', 'ipv6'].map((family) => `${from} → ${to}, private, ${family}`));

export async function checkDevice(site: Site): Promise<string> {
  const { hosts, host } = site;
  await hosts.outside('cp $(command -v wg) $(command -v wg-quick) "$world/$1/root/usr/bin"', host);
  const printed = await site.on(
    'umask 077; skein device add shop laptop --endpoint 203.0.113.1 2>&1 >/root/cable.conf',
  );
  await site.on(`${advised('device/device: skein firewall open', printed)}\n${enter}`);
  await soon(() => site.on('ip netns exec laptop ping -c 1 -W 1 172.29.1.1'));

  const demandOpen = async (when: string, wanted: readonly string[]): Promise<number> => {
    const cells = await site.measure([...places, laptop], laptop);
    const open = cells.flatMap(({ name, isConnected }) => (isConnected ? name : []));
    demandEqual(`the open cells ${when}`, open.sort().join('\n'), wanted.toSorted().join('\n'));
    return cells.length;
  };
  const ofItsNetwork = cellsOf('laptop', 'app', 'web', 'api');
  const count = await demandOpen('without a rule', ofItsNetwork);
  await site.on('skein policy allow shop --from name=app --to device=laptop');
  await demandOpen('with a rule', [...ofItsNetwork, ...cellsOf('app', 'laptop')]);
  await site.on('skein device remove shop laptop; ip -n laptop link delete cable');
  return `of ${count} cells, only those to its network are open, and those from app with a rule`;
}
