// The steps about the underlay: whether it supports the network's MTU, and the latest probes between the hosts. Pure.

import type { TriedWay } from '@skein/contracts';
import { pathRemedy } from '@skein/errors';
import { fullSizeOf, mtuIn } from '@skein/share';
import type { NetworkEntry } from '../state/entries';
import { step, unknownStep, type HostEnd, type Step } from './step';

/** `mtu` is the network's MTU as its hosts receive it. */
export function mtuStep(network: NetworkEntry, mtu: number, ends: readonly HostEnd[]): Step {
  const hosts = ends.flatMap(({ host }) => host ?? []);
  const carried = hosts.map((host) => ({ host: host.id, carriesMtu: mtuIn(network, host) }));
  const tight = carried.find(
    ({ carriesMtu }) => carriesMtu < fullSizeOf({ mtu, pathMtu: carriesMtu }),
  );
  const facts = { networkId: network.id, mtu, isGiven: network.mtu !== undefined, hosts: carried };
  if (tight !== undefined) {
    const remedy = `; run \`skein network update ${network.name} --mtu auto\``;
    const detail = `Network ${network.name} has an MTU of ${mtu}, but the underlay of ${tight.host} only supports ${tight.carriesMtu}${network.mtu === undefined ? '' : remedy}`;
    return step('mtu', false, detail, facts);
  }
  const origin =
    network.mtu === undefined ? ', the largest that its hosts support' : ', as configured';
  return step('mtu', true, `Network ${network.name} has an MTU of ${mtu}${origin}`, facts);
}

/** Result of the latest probes from the host of `at` to the host of `target`. */
export function probeStep(network: NetworkEntry, at: HostEnd, target: HostEnd): Step {
  const [from, to] = [nameOf(at), nameOf(target)];
  const facts = { host: at.hostId, to: target.hostId };
  if ('unreachable' in at.status) {
    const detail = `The path from ${from} to ${to} is unknown: the agent of ${from} does not answer`;
    return unknownStep('probe', detail, facts);
  }
  const way = at.status.ways?.find(
    ({ networkId, host }) => networkId === network.id && host === target.hostId,
  );
  if (way === undefined || way.state === null) {
    const detail = `Host ${from} has not tested the path to ${to} often enough yet${way ? pathText(way) : ''}`;
    return step('probe', true, detail, { ...facts, state: null });
  }
  const { networkId: _network, host: _host, ...found } = way;
  const isOk = way.state === 'ok';
  const remedy = isOk
    ? ''
    : `; ${pathRemedy({ state: way.state, mtu: way.carriesMtu, network: network.name, path: way.path })}`;
  const detail = describe(way, from, to) + pathText(way) + remedy;
  return step('probe', isOk, detail, { ...facts, ...found });
}

const nameOf = ({ hostId, host }: HostEnd): string => host?.name ?? hostId;

function describe(way: TriedWay, from: string, to: string): string {
  const last = way.answeredAgoMs === undefined ? '' : `, last ${ago(way.answeredAgoMs)}`;
  switch (way.state) {
    case 'ok': {
      const rtt = way.rttMs === undefined ? '' : `, round trip ${way.rttMs} ms`;
      return `Host ${from} reaches ${to} with full-size frames, MTU ${way.mtu}${rtt}${last}`;
    }
    case 'damaged':
      return `Frames from ${from} to ${to} arrive damaged${last}`;
    case 'small': {
      const size = way.carriesMtu === undefined ? '' : ` (up to an MTU of ${way.carriesMtu})`;
      return `Only small frames${size} arrive between ${from} and ${to}, not those of an MTU of ${way.mtu}${last}`;
    }
    default:
      return `Host ${to} does not answer probes from ${from} over the overlay${last}`;
  }
}

function pathText({ path, relay, handshakeAgoMs }: TriedWay): string {
  if (path === undefined) return '; the path is clear';
  const how = path === 'relayed' ? `relayed by ${relay}, which cannot read it` : path;
  const handshake =
    handshakeAgoMs === undefined ? 'no handshake yet' : `last handshake ${ago(handshakeAgoMs)}`;
  return `; the path is ${how}, ${handshake}`;
}

const ago = (ms: number): string =>
  ms < 10_000 ? `${(ms / 1_000).toFixed(1)} s ago` : `${Math.round(ms / 1_000)} s ago`;
