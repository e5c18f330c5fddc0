// The problems of the underlay: whether it limits the MTU of a network, what runs WireGuard, and
// which hosts keep a network from using it. Pure.

import { listed } from '@skein/basics';
import type { Feature, HostView, NetworkView } from '@skein/contracts';
import { leavingText, ofCluster, ofNetwork, raise, type RaisedProblem } from '@skein/problems';
import {
  carriedMtu,
  fullSizeOf,
  mtuIn,
  narrowPathsAmong,
  type NarrowPath,
  usesTunnel,
  type Encryption,
} from '@skein/share';
import type { EntryState } from '../state/entries';

type Network = Pick<
  NetworkView,
  'name' | 'mtu' | 'effectiveMtu' | 'hosts' | 'hostsWithoutEndpoints'
> &
  Encryption;
type Host = Pick<HostView, 'id' | 'name' | 'vtep' | 'underlayMtu' | 'pathMtus' | 'publicPaths'> &
  Partial<Pick<HostView, 'state'>>;

const maxWaysOut = 3;

/** `hosts`: those of the network. */
export function mtuProblems(network: Network, hosts: readonly Host[]): RaisedProblem[] {
  const withTraffic = hosts.filter(({ id }) => network.hostsWithoutEndpoints?.[id] !== 'detached');
  const problem = mtuProblem(network, withTraffic);
  return problem === undefined ? [] : [problem];
}

/** The one host that all of these paths have in common, or else all their ends. */
function blame(paths: readonly NarrowPath<Host>[]): { hosts: Host[]; text: string } {
  const ends = [...new Set(paths.flatMap((path) => path.ends))];
  const common = ends.filter((host) => paths.every((path) => path.ends.includes(host)));
  if (common.length === 1) return { hosts: common, text: `the path to ${named(common)}` };
  return { hosts: ends, text: `the underlay between ${named(ends)}` };
}

function mtuProblem(network: Network, hosts: readonly Host[]): RaisedProblem | undefined {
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
  const subject = { ...ofNetwork(name), hosts: tight.map(({ id }) => id) };
  const ways = waysOut(network, tight);
  if (fullSizeOf({ mtu: used, pathMtu: least }) < used)
    return raise('mtu_lowered.least', subject, { used, underlay, least, ways });
  if (mtu === undefined) {
    const others = paths.length > 0 ? 'the links of its hosts' : 'other hosts';
    return raise('mtu_lowered.lowered', subject, { least, underlay, others, most, ways });
  }
  // A sender's kernel reports a frame that its own underlay can't carry. A frame that is too large
  // for another host is dropped silently by a switch.
  const isLost = least < most;
  const effect = isLost ? 'are lost' : 'must be sent again in parts';
  const values = { mtu, underlay, least, effect };
  return raise('mtu_too_high', subject, values, { severity: isLost ? 'broken' : 'warning' });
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
export function stageProblems(network: Network, hosts: readonly Host[]): RaisedProblem[] {
  const { name, encrypted, encryptionStage: stage } = network;
  const awaited = hosts.filter(({ state }) => state === 'down');
  if (!stage || awaited.length === 0) return [];
  const goal = encrypted ? 'encrypted' : 'clear';
  const values = { goal, stage, names: named(awaited), ways: waysOut(network, awaited) };
  return [raise('encryption_unfinished', ofNetwork(name), values)];
}

/** A cluster that encrypts nothing needs no WireGuard. */
export function wireguardProblems(
  state: EntryState,
  hosts: readonly Pick<HostView, 'id' | 'name' | 'features' | 'publicPaths'>[],
): RaisedProblem[] {
  const encrypted = state.networks().filter(usesTunnel);
  const members = new Set(encrypted.flatMap(({ id }) => state.hostsOf(id).ids()));
  const hasPublic = hosts.length > 1 && hosts.some(({ publicPaths }) => publicPaths);
  const has = (host: (typeof hosts)[number], feature: Feature) => host.features?.includes(feature);
  const slow = hosts.filter(
    (host) => members.has(host.id) && has(host, 'encryption') && !has(host, 'wireguard-module'),
  );
  const unable =
    encrypted.length === 0 && !hasPublic ? [] : hosts.filter((host) => !has(host, 'encryption'));
  return [
    ...(slow.length > 0 ? [raise('wireguard_slow', ofCluster, { names: named(slow) })] : []),
    ...(unable.length > 0 ? [raise('wireguard_missing', ofCluster, { names: named(unable) })] : []),
  ];
}

const named = (hosts: readonly Pick<HostView, 'name'>[]): string =>
  listed(hosts.map(({ name }) => name));
