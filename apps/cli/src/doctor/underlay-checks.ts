// The checks of `skein doctor` about the underlay of hosts: whether it limits the MTU of a network,
// whether it could use BIG TCP and the fast path, what runs WireGuard, and which hosts keep a
// network from using it.

import type { Feature, HostView, NetworkView } from '@skein/contracts';
import {
  carriedMtu,
  fullSizeOf,
  mtuIn,
  narrowPathsAmong,
  type NarrowPath,
  usesTunnel,
  type Encryption,
} from '@skein/share';
import { programCost } from '../machine/wireguard-cost';
import { run, type Finding } from './finding';
import { leavingText } from '../output/network-hosts';
import { lackTexts, listed } from '../output/texts';

type Network = Pick<
  NetworkView,
  'name' | 'mtu' | 'effectiveMtu' | 'hosts' | 'hostsWithoutEndpoints'
> &
  Encryption;
type Host = Pick<HostView, 'id' | 'name' | 'vtep' | 'underlayMtu' | 'pathMtus'> &
  Partial<Pick<HostView, 'state'>>;

const maxWaysOut = 3;

export function mtuFindings(networks: readonly Network[], hosts: readonly Host[]): Finding[] {
  const byId = new Map(hosts.map((host) => [host.id, host]));
  return networks.flatMap((network) => {
    const hasTraffic = (id: string) => network.hostsWithoutEndpoints?.[id] !== 'detached';
    const own = network.hosts.filter(hasTraffic).flatMap((id) => byId.get(id) ?? []);
    return mtuFinding(network, own) ?? [];
  });
}

/** The one host that all of these paths have in common, or else all their ends. */
function blame(paths: readonly NarrowPath<Host>[]): { hosts: Host[]; text: string } {
  const ends = [...new Set(paths.flatMap((path) => path.ends))];
  const common = ends.filter((host) => paths.every((path) => path.ends.includes(host)));
  if (common.length === 1) return { hosts: common, text: `the path to ${named(common)}` };
  return { hosts: ends, text: `the underlay between ${named(ends)}` };
}

function mtuFinding(network: Network, hosts: readonly Host[]): Finding | undefined {
  if (hosts.length === 0) return undefined;
  const { name, mtu } = network;
  const least = carriedMtu(network, hosts);
  const most = Math.max(...hosts.map((host) => mtuIn(network, host)));
  const used = mtu ?? network.effectiveMtu ?? least;
  const wanted = mtu ?? Math.max(most, used);
  if (least >= wanted) return undefined;
  const leastLinkMtu = Math.min(...hosts.map((host) => host.underlayMtu));
  const paths = narrowPathsAmong(hosts).filter((path) => path.mtu < leastLinkMtu);
  const leastOfLinks = Math.min(...hosts.map((host) => mtuIn(network, host)));
  // WireGuard's padding can make the smallest link too small although the MTU itself fits.
  const small = hosts.filter((host) => mtuIn(network, host) < Math.max(wanted, leastOfLinks + 1));
  const { hosts: tight, text: underlay } =
    paths.length > 0 ? blame(paths) : { hosts: small, text: `the underlay of ${named(small)}` };
  const check = `network ${name}`;
  const ways = waysOut(network, tight);
  if (fullSizeOf({ mtu: used, pathMtu: least }) < used) {
    const detail = `has an MTU of ${used}, the least for IPv6 and for older agents, but ${underlay} supports only ${least}: TCP adapts, and other large packets are fragmented or lost${ways}`;
    return { check, state: 'warning', detail };
  }
  if (mtu === undefined) {
    const others = paths.length > 0 ? 'the links of its hosts' : 'other hosts';
    const detail = `has an MTU of ${least} because of ${underlay}; ${others} support ${most}${ways}`;
    return { check, state: 'warning', detail };
  }
  // A sender's kernel reports a frame that its own underlay can't carry. A frame that is too large for another host is dropped silently by a switch.
  const isLost = least < most;
  const effect = isLost ? 'larger frames are lost' : 'larger frames must be sent again in parts';
  return {
    check,
    state: isLost ? 'broken' : 'warning',
    detail: `has an MTU of ${mtu}, but ${underlay} supports only ${least}, so ${effect}: raise the MTU there, or let Skein choose that of the network`,
    problem: 'mtu_too_high',
    hosts: tight.map(({ id }) => id),
    remedy: [run(`skein network update ${name} --mtu auto`)],
  };
}

/** Returns how those of the hosts leave the network that are down, or have no endpoints in it. */
function waysOut(network: Network, hosts: readonly Host[]): string {
  const texts = hosts.flatMap((host) => leavingText(network, host) ?? []);
  return texts
    .slice(0, maxWaysOut)
    .map((text) => `. ${text}`)
    .join('');
}

/** A change of encryption goes on only when all hosts of the network have confirmed its stage. */
export function stageFindings(networks: readonly Network[], hosts: readonly Host[]): Finding[] {
  const down = hosts.filter(({ state }) => state === 'down');
  return networks.flatMap((network): Finding[] => {
    const { name, encrypted, encryptionStage: stage } = network;
    const awaited = stage ? down.filter(({ id }) => network.hosts.includes(id)) : [];
    if (awaited.length === 0) return [];
    const detail = `is not ${encrypted ? 'encrypted' : 'clear'} yet: the stage ${stage} waits for ${named(awaited)}${waysOut(network, awaited)}`;
    return [{ check: `network ${name}`, state: 'warning', detail }];
  });
}

/** Hosts without BIG TCP work well, so this is only advice. */
export function bigTcpFindings(hosts: readonly Pick<HostView, 'name' | 'features'>[]): Finding[] {
  const untuned = hosts.filter(
    ({ features = [] }) => features.includes('big-tcp-capable') && !features.includes('big-tcp'),
  );
  if (untuned.length === 0) return [];
  const detail =
    `possible but off on ${named(untuned)}: with SKEIN_TUNE_UNDERLAY=true the agent tunes the network card, ` +
    'and TCP between such hosts is about 1.5 times as fast where the processor limits it';
  return [{ check: 'BIG TCP', state: 'ok', detail }];
}

/** Tells where the fast path runs. `featureFindings` has the reasons of hosts. */
export function fastPathFindings(
  networks: readonly Pick<NetworkView, 'name' | 'fastPath' | 'onHostLoss'>[],
  hosts: readonly Pick<HostView, 'name' | 'features'>[],
): Finding[] {
  if (networks.length === 0) return [];
  const off = networks.filter(({ fastPath }) => fastPath !== true);
  const fenced = networks.filter(({ fastPath, onHostLoss }) => fastPath && onHostLoss === 'fence');
  const used = networks.filter((network) => !off.includes(network) && !fenced.includes(network));
  const able = hosts.filter(({ features }) => features?.includes('fast-path'));
  const parts = [
    used.length > 0 &&
      `is on in ${named(used)}, and runs on ${able.length} of ${hosts.length} hosts`,
    off.length > 0 && `is off in ${named(off)}, where --fast-path would turn it on`,
    fenced.length > 0 && `does not run in ${named(fenced)}, because of fencing`,
  ];
  return [{ check: 'fast path', state: 'ok', detail: parts.filter(Boolean).join('; ') }];
}

/** A missing feature is no problem by itself. If a network needs it, the host has a fault. */
export function featureFindings(
  hosts: readonly Pick<HostView, 'name' | 'missingFeatures'>[],
): Finding[] {
  return [...new Set(hosts.flatMap(lackTexts))].map((text) => {
    const lacking = hosts.filter((host) => lackTexts(host).includes(text));
    const detail = `${named(lacking)} ${lacking.length === 1 ? 'lacks' : 'lack'} ${text}`;
    return { check: 'features', state: 'ok', detail };
  });
}

/** A cluster that encrypts nothing needs no WireGuard. */
export function wireguardFindings(
  networks: readonly (Pick<NetworkView, 'hosts'> & Parameters<typeof usesTunnel>[0])[],
  hosts: readonly Pick<HostView, 'id' | 'name' | 'features'>[],
): Finding[] {
  const encrypted = networks.filter(usesTunnel);
  const members = new Set(encrypted.flatMap((network) => network.hosts));
  const has = (host: (typeof hosts)[number], feature: Feature) => host.features?.includes(feature);
  const slow = hosts.filter(
    (host) => members.has(host.id) && has(host, 'encryption') && !has(host, 'wireguard-module'),
  );
  const unable = encrypted.length === 0 ? [] : hosts.filter((host) => !has(host, 'encryption'));
  const warning = (of: typeof hosts, detail: string): Finding[] =>
    of.length === 0 ? [] : [{ check: 'WireGuard', state: 'warning', detail }];
  return [
    ...warning(
      slow,
      `runs on ${named(slow)} as ${programCost}: use a kernel with the module wireguard (Linux 5.6 or newer)`,
    ),
    ...warning(
      unable,
      `is missing on ${named(unable)}, which can't join encrypted networks: upgrade the agent, and install the kernel module wireguard or the package wireguard-go`,
    ),
  ];
}

const named = (hosts: readonly Pick<HostView, 'name'>[]): string =>
  listed(hosts.map(({ name }) => name));
