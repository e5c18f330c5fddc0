// What `skein doctor` says about hosts that are down or drained, about their faults, and about ports that are closed between them.

import type { HostFault, HostView, Reachability } from '@skein/contracts';
import { defaultPorts } from '@skein/install';
import { defaultTunnelPort } from '@skein/share';
import { listenerAt } from '../machine/gateway-contact';
import { finding, run, startSkein, stateOfFault, type Finding } from './finding';
import { hostFaultText } from '../host/host';
import { probePort } from './probes';
import { listed } from '../output/texts';

/** After a large outage, only this many hosts are probed. The others are reported without a probe. */
const maxProbedHosts = 100;

/** `mayProbe`: this machine is a host of the same cluster, and so reaches the gossip port of those that are not behind NAT. */
export function downFindings(hosts: readonly HostView[], mayProbe: boolean): Promise<Finding[]> {
  const down = hosts.filter(({ state }) => state !== 'up');
  return Promise.all(down.map((host, at) => downFinding(host, mayProbe && at < maxProbedHosts)));
}

async function downFinding(host: HostView, mayProbe: boolean): Promise<Finding> {
  const { id, name, gossip, publicAddress, reason = 'no reason given' } = host;
  const about = { check: `host ${name}`, state: 'broken', hosts: [id] } as const;
  const isProbed = mayProbe && publicAddress === undefined;
  const state = isProbed ? await probePort(listenerAt(gossip)) : undefined;
  if (state === 'unreachable') {
    const detail = `down: ${reason}; the machine is off or cut off; if it is lost for good: skein host remove ${name}`;
    return { ...about, detail, problem: 'host_off', remedy: [{ action: 'boot', host: id }] };
  }
  if (state === 'refused') {
    const detail = `down: ${reason}; the machine runs, but its agent does not`;
    return { ...about, detail, problem: 'host_stopped', remedy: [run(startSkein, id)] };
  }
  const detail = `down: ${reason}; ${state === undefined ? 'start the machine if it is off' : 'the machine runs'}`;
  return { ...about, detail, problem: 'host_down', remedy: [run('skein doctor', id)] };
}

export const isDrainFault = ({ code }: HostFault): boolean => code === 'host_draining';

export const undrainCommand = (host: string): string => `skein host undrain ${host}`;

/** The agent's fault names the containers that wait. */
export const drainText = (faults: readonly HostFault[]): string =>
  [
    'is drained, so it accepts no new containers',
    ...faults.filter(isDrainFault).map(({ message }) => message),
  ].join('. ');

const faultsOfWholeHost = ['tunnel_address_missing', 'program_failed'] as const;

interface FaultyHost {
  readonly id: string;
  readonly faults: readonly HostFault[];
  readonly isDrained: boolean;
}

/** `manager`: where to run commands for the cluster, if not on this machine. */
export function faultFindings(
  check: string,
  { id, faults, isDrained }: FaultyHost,
  manager?: string,
): Finding[] {
  const findings = faults
    .filter((fault) => !isDrained || !isDrainFault(fault))
    .map((fault): Finding => ({
      check,
      state: stateOfFault(fault),
      detail: hostFaultText(fault),
      problem: faultsOfWholeHost.find(
        (code) => code === fault.code && fault.endpoint === undefined,
      ),
      hosts: [id],
    }));
  if (!isDrained) return findings;
  const remedy = [run(undrainCommand(id), manager)];
  const drained = finding(check, 'warning', drainText(faults));
  return [...findings, { ...drained, problem: 'host_drained', hosts: [id], remedy }];
}

export interface Path extends Pick<Reachability, 'state' | 'path'> {
  readonly from: string;
  readonly to: string;
}

/** Blames the hosts that all dead paths have in common if none of their paths works, and otherwise both ends of each. */
export function closedPortFindings(
  paths: readonly Path[],
  vxlanPort = defaultPorts.vxlan,
): Finding[] {
  const kinds = [
    { path: undefined, name: 'VXLAN', ports: [vxlanPort], more: '' },
    {
      path: 'encrypted',
      name: 'WireGuard',
      ports: [defaultTunnelPort, defaultTunnelPort + 1],
      more: '; hosts behind NAT may need a relay: skein host relay HOST',
    },
  ];
  return kinds.flatMap(({ path, name, ports, more }): Finding[] => {
    const own = paths.filter((each) => each.path === path);
    const dead = own.filter(({ state }) => state === 'none');
    if (dead.length === 0) return [];
    const endsOf = (some: readonly Path[]): Set<string> =>
      new Set(some.flatMap(({ from, to }) => [from, to]));
    const ends = [...endsOf(dead)].sort();
    const working = endsOf(own.filter(({ state }) => state !== 'none'));
    const common = ends.filter(
      (host) => !working.has(host) && dead.every(({ from, to }) => host === from || host === to),
    );
    const hosts = common.length > 0 ? common : ends;
    const peers = ends.filter((host) => !hosts.includes(host));
    const between = peers.length === 0 ? listed(hosts) : `${listed(hosts)} and ${listed(peers)}`;
    const udp = ports.map((port) => `${port}/udp`);
    const detail = `no frames pass between ${between}, although they run: a firewall on them or between them probably drops ${udp.join(' and ')} (${name})${more}`;
    const remedy = hosts.map((host) => run(openPorts(...udp), host));
    return [
      { ...finding('overlay', 'broken', detail), problem: 'overlay_port_closed', hosts, remedy },
    ];
  });
}

export const openPorts = (...ports: string[]): string => `skein firewall open ${ports.join(' ')}`;
