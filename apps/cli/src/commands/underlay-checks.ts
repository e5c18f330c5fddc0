// The checks of `skein doctor` about the underlay of hosts: whether it limits the MTU of a network, and whether it could use BIG TCP.

import type { HostView, NetworkView } from '@skein/contracts';
import { mtuIn } from '@skein/share';
import type { Finding } from './finding';

type Network = Pick<NetworkView, 'name' | 'mtu' | 'hosts'> & Parameters<typeof mtuIn>[0];
type Host = Pick<HostView, 'id' | 'name' | 'vtep' | 'underlayMtu'>;

const maxNamedHosts = 5;

export function mtuFindings(networks: readonly Network[], hosts: readonly Host[]): Finding[] {
  const byId = new Map(hosts.map((host) => [host.id, host]));
  return networks.flatMap((network) => {
    const own = network.hosts.flatMap((id) => byId.get(id) ?? []);
    return mtuFinding(network, own) ?? [];
  });
}

function mtuFinding(network: Network, hosts: readonly Host[]): Finding | undefined {
  const { name, mtu } = network;
  const sizes = hosts.map((host) => mtuIn(network, host));
  const [least, most] = [Math.min(...sizes), Math.max(...sizes)];
  const tight = hosts.filter((host) => mtuIn(network, host) < (mtu ?? most));
  if (tight.length === 0) return undefined;
  const underlay = `the underlay of ${listed(tight)}`;
  const check = `network ${name}`;
  if (mtu === undefined) {
    const detail = `has an MTU of ${least} because of ${underlay}; other hosts support ${most}`;
    return { check, state: 'warning', detail };
  }
  // A sender's kernel reports a frame that its own underlay can't carry. A switch drops one for another host in silence.
  const isLost = least < most;
  const effect = isLost ? 'larger frames are lost' : 'larger frames must be sent again in parts';
  const remedy = `raise the MTU there, or run \`skein network update ${name} --mtu auto\``;
  const detail = `has an MTU of ${mtu}, but ${underlay} supports only ${least}, so ${effect}: ${remedy}`;
  return { check, state: isLost ? 'broken' : 'warning', detail };
}

/** Hosts without BIG TCP work well, so this is only advice. */
export function bigTcpFindings(hosts: readonly Pick<HostView, 'name' | 'features'>[]): Finding[] {
  const untuned = hosts.filter(
    ({ features = [] }) => features.includes('big-tcp-capable') && !features.includes('big-tcp'),
  );
  if (untuned.length === 0) return [];
  const detail =
    `possible but off on ${listed(untuned)}: with SKEIN_TUNE_UNDERLAY=true the agent tunes the network card, ` +
    'and TCP between such hosts is about 1.5 times as fast where the processor limits it';
  return [{ check: 'BIG TCP', state: 'ok', detail }];
}

function listed(hosts: readonly Pick<HostView, 'name'>[]): string {
  const names = hosts.slice(0, maxNamedHosts).map(({ name }) => name);
  const more = hosts.length - names.length;
  return `${names.join(', ')}${more === 0 ? '' : ` and ${more} more`}`;
}
