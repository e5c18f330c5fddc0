// Turns the results of probes between hosts into problems.

import { listed } from '@skein/basics';
import { pathRemedy, type HostFault, type Reachability } from '@skein/contracts';
import { defaultTunnelPort } from '@skein/share';
import { ofCluster, raise, type RaisedProblem } from './raise';
import { type ValuesOf } from './wording';

export const defaultVxlanPort = 4_789;

export interface Path extends Pick<Reachability, 'state' | 'path'> {
  readonly from: string;
  readonly to: string;
}

interface PathEnd {
  readonly name: string;
  readonly faults?: readonly HostFault[] | undefined;
}

/** These concern the traffic between a network and the outside, or an endpoint that is gone. */
const unrelatedFault = /^(firewall_|host_access_|uplink_|port_|attach_|start_|host_draining$)/;

/** Says what is wrong with a path. A fault of one of its hosts explains more than the probes. */
export function brokenPath(
  path: Path & Pick<Reachability, 'network' | 'mtu'>,
  hostOf: (id: string) => PathEnd | undefined,
): ValuesOf<'path_broken'> {
  const from = hostOf(path.from);
  const to = hostOf(path.to);
  const cause = faultAt(from, path.network) ?? faultAt(to, path.network) ?? pathRemedy(path);
  return { from: from?.name ?? path.from, to: to?.name ?? path.to, network: path.network, cause };
}

function faultAt(host: PathEnd | undefined, network: string): string | undefined {
  const fault = host?.faults?.find(
    ({ code, endpoint, network: ofFault = network }) =>
      !unrelatedFault.test(code) && endpoint === undefined && ofFault === network,
  );
  return fault && `${host?.name} reports: ${fault.message}`;
}

/**
 * Blames the hosts that all dead paths have in common if none of their paths works, and otherwise
 * both ends of each.
 */
export function closedPortProblems(
  paths: readonly Path[],
  vxlanPort = defaultVxlanPort,
  tunnelPortOf: (host: string) => number | undefined = () => undefined,
): RaisedProblem[] {
  const kinds = [
    { path: undefined, id: 'overlay_port_closed.vxlan', portsOf: () => [vxlanPort] },
    {
      path: 'encrypted',
      id: 'overlay_port_closed.wireguard',
      portsOf: (host: string) => {
        const first = tunnelPortOf(host) ?? defaultTunnelPort;
        return [first, first + 1];
      },
    },
  ] as const;
  return kinds.flatMap(({ path, id, portsOf }) => {
    const own = paths.filter((tested) => tested.path === path);
    const dead = own.filter(({ state }) => state === 'none');
    if (dead.length === 0) return [];
    const ends = [...endsOf(dead)].sort();
    const working = endsOf(own.filter(({ state }) => state !== 'none'));
    const common = ends.filter(
      (host) => !working.has(host) && dead.every(({ from, to }) => host === from || host === to),
    );
    const hosts = common.length > 0 ? common : ends;
    const peers = common.length > 0 ? ends.filter((host) => !common.includes(host)) : [];
    const between = peers.length === 0 ? listed(hosts) : `${listed(hosts)} and ${listed(peers)}`;
    const udp = [...new Set(hosts.flatMap(portsOf))].map((port) => `${port}/udp`);
    const values = { between, dropped: udp.join(' and '), ports: udp.join(' ') };
    return raise(id, ofCluster, values, { hosts, stepsOn: hosts });
  });
}

function endsOf(paths: readonly Path[]): Set<string> {
  return new Set(paths.flatMap(({ from, to }) => [from, to]));
}
