// The checks of `skein doctor` that compare the MTU of each network with the underlay of its hosts.

import type { HostView, NetworkView } from '@skein/contracts';
import { overlayMtuOf } from '@skein/share';
import type { Finding } from './finding';

type Network = Pick<NetworkView, 'name' | 'mtu' | 'hosts'>;
type Host = Pick<HostView, 'id' | 'name' | 'vtep' | 'underlayMtu'>;

const maxNamedHosts = 5;

export function mtuFindings(networks: readonly Network[], hosts: readonly Host[]): Finding[] {
  const byId = new Map(hosts.map((host) => [host.id, host]));
  return networks.flatMap((network) => {
    const own = network.hosts.flatMap((id) => byId.get(id) ?? []);
    return mtuFinding(network, own) ?? [];
  });
}

function mtuFinding({ name, mtu }: Network, hosts: readonly Host[]): Finding | undefined {
  const sizes = hosts.map(overlayMtuOf);
  const [least, most] = [Math.min(...sizes), Math.max(...sizes)];
  const tight = hosts.filter((host) => overlayMtuOf(host) < (mtu ?? most)).map((host) => host.name);
  if (tight.length === 0) return undefined;
  const more = tight.length > maxNamedHosts ? ` and ${tight.length - maxNamedHosts} more` : '';
  const underlay = `the underlay of ${tight.slice(0, maxNamedHosts).join(', ')}${more}`;
  const check = `network ${name}`;
  if (mtu === undefined) {
    const detail = `has an MTU of ${least} because of ${underlay}; other hosts support ${most}`;
    return { check, state: 'warning', detail };
  }
  // A sender's kernel reports a frame that its own underlay can't carry. A switch drops one for another host in silence.
  const isLost = least < most;
  const effect = isLost ? 'larger frames are lost' : 'larger frames must be sent again in parts';
  const remedy = `raise the MTU there, or create the network without --mtu or with --mtu ${least}`;
  const detail = `has an MTU of ${mtu}, but ${underlay} supports only ${least}, so ${effect}: ${remedy}`;
  return { check, state: isLost ? 'broken' : 'warning', detail };
}
