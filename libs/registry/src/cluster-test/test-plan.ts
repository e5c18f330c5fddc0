// Decides which networks a test of the cluster has, which hosts take part in each, and who sends to whom. Pure.

import {
  featuresOf,
  needOf,
  testNetworkMarks,
  type HostRecord,
  type NetworkSpec,
  type TestCheck,
} from '@skein/contracts';
import { optionsOff, type HostOptions } from '@skein/share';
import type { Outcome } from './verdicts';

export type TestHost = Pick<
  HostRecord,
  | 'id'
  | 'name'
  | 'state'
  | 'reason'
  | 'features'
  | 'missingFeatures'
  | 'isDraining'
  | 'publicAddress'
  | 'publicPaths'
  | 'site'
  | 'standIn'
  | 'isTunnelOnly'
  | 'vtep'
>;

interface Kind {
  readonly options: HostOptions;
  readonly feature?: Parameters<typeof needOf>[0];
}

/** A network for each feature, so that a host without one still takes part in the others. Names are checked in the clear one. */
const kinds = {
  clear: { options: {} },
  encrypted: { options: { encrypted: true }, feature: 'encryption' },
  service: { options: { services: 'vip' }, feature: 'services' },
  port: { options: {}, feature: 'ports' },
  policy: { options: { policy: 'deny' }, feature: 'policy' },
  outside: { options: { outbound: true }, feature: 'outbound' },
} as const satisfies Partial<Record<TestCheck, Kind>>;
export type NetworkKind = keyof typeof kinds;

/** One endpoint and its sandbox, which both have this name. */
export interface Member {
  readonly name: string;
  readonly host: TestHost;
}

export interface PlannedNetwork {
  readonly kind: NetworkKind;
  readonly members: readonly Member[];
}

/** From the range for benchmarks (RFC 2544). All networks of a test share it, so they take nothing from the pool. */
const subnet = '198.19.64.0/20';
/** Up to this number of hosts, every pair is tested. */
const maxFullMesh = 20;
/** Above it, each host exchanges packets with this many others. */
const sampledPeers = 10;

export const checksOf = (kind: NetworkKind): TestCheck[] =>
  kind === 'clear' ? ['names', kind] : [kind];

export const kindsOf = (hasOutside: boolean): NetworkKind[] =>
  (Object.keys(kinds) as NetworkKind[]).filter((kind) => kind !== 'outside' || hasOutside);

/** The networks that have members, and an outcome for each host that is left out of one. */
export function planTest(hosts: readonly TestHost[], hasOutside: boolean) {
  const outcomes: Outcome[] = [];
  const networks = kindsOf(hasOutside).flatMap((kind): PlannedNetwork[] => {
    const leaveOut = ({ name: host }: TestHost, why: Pick<Outcome, 'result' | 'detail'>) =>
      outcomes.push(...checksOf(kind).map((check) => ({ check, host, ...why })));
    const able = hosts.filter((host) => {
      const why = obstacleOf(host, kinds[kind]);
      if (why !== undefined) leaveOut(host, why);
      return why === undefined;
    });
    const [first, second] = able;
    if (first === undefined) return [];
    if (second === undefined && kind === 'encrypted') {
      leaveOut(first, { result: 'skipped', detail: 'encryption needs a second host' });
      return [];
    }
    // A single host sends to a second sandbox of its own.
    const places = second === undefined ? [first, first] : able;
    return [{ kind, members: places.map((host, at) => ({ name: `${kind}-${at}`, host })) }];
  });
  return { networks, outcomes };
}

function obstacleOf(host: TestHost, { feature }: Kind) {
  if (host.state !== 'up') {
    const detail = `the host is down (${host.reason ?? 'no reason given'}): start its agent, or leave it out with --hosts`;
    return { result: 'failed', detail } as const;
  }
  if (host.isDraining === true) {
    const detail = `the host is draining, so it takes no endpoints: when its maintenance is over, run \`skein host undrain ${host.name}\``;
    return { result: 'skipped', detail } as const;
  }
  if (feature === undefined || featuresOf(host).includes(feature)) return undefined;
  const detail = `the host lacks the feature ${feature}: ${host.missingFeatures?.[feature] ?? needOf(feature).remedy}`;
  return { result: 'skipped', detail } as const;
}

/** Every option is given, so the cluster's defaults change nothing. No container runtime sees the network. */
export function networkSpecOf(test: string, kind: NetworkKind, more?: HostOptions): NetworkSpec {
  return {
    ...testNetworkMarks(test, kind),
    ...optionsOff,
    ...more,
    ...kinds[kind].options,
    subnets: [{ cidr: subnet }],
    allowOverlap: true,
    attachable: false,
    internal: false,
  };
}

/** Returns the options with which a test takes the fast path, if the cluster's networks do. */
export function fastPathOptions(
  networks: readonly HostOptions[],
  hosts: readonly TestHost[],
): HostOptions {
  if (!networks.some(({ fastPath }) => fastPath)) return {};
  // Packets get to the card through the uplink.
  const outbound = hosts.every((host) => featuresOf(host).includes('outbound'));
  return { fastPath: true, outbound };
}

/** Each pair in both directions. In a sample, the peers of a host are spread over the whole list. */
export function pairsOf<Item>(items: readonly Item[]): [Item, Item][] {
  const { length } = items;
  const stride = Math.floor(length / sampledPeers);
  const distances =
    length <= maxFullMesh
      ? Array.from({ length: length - 1 }, (_, nth) => nth + 1)
      : Array.from({ length: sampledPeers / 2 }, (_, nth) => 1 + nth * stride).flatMap(
          (distance) => [distance, length - distance],
        );
  return items.flatMap((item, at) =>
    distances.map((distance): [Item, Item] => [item, items[(at + distance) % length] as Item]),
  );
}
