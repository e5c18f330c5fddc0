// Which hosts accept a published port.

import type { HostFact, NetworkFact } from '../facts';
import { hostLabel } from '../host-labels';
import { hasPolicy } from '../host-options';
import { isChosen } from '../host-selector';
import type { PublishedPort, SharedPort } from './published-port';
import { usesTunnel } from '../tunnel/tunnel';

/** Whether the port is meant for this host. A label opens none where its network is not admitted. */
export function selects(
  { hosts = {}, fromLabel }: PublishedPort,
  host: HostFact,
  network: NetworkFact,
): boolean {
  if (fromLabel && !isChosen(network, host)) return false;
  return Object.entries(hosts).every(([name, value]) =>
    value === '' ? hostLabel(host, name) !== undefined : hostLabel(host, name) === value,
  );
}

type PortFeature = 'ports' | 'ipv6' | 'encryption' | 'policy';

/** The features that a host needs to accept ports of the network, and lacks. */
export function lackedForPorts({ features = [] }: HostFact, network: NetworkFact): PortFeature[] {
  const needed: PortFeature[] = ['ports'];
  if (network.subnets.some(({ cidr }) => cidr.includes(':'))) needed.push('ipv6');
  if (usesTunnel(network)) needed.push('encryption');
  if (hasPolicy(network)) needed.push('policy');
  return needed.filter((feature) => !features.includes(feature));
}

export function acceptedPorts(
  ports: readonly PublishedPort[],
  host: HostFact | undefined,
  network: NetworkFact | undefined,
): SharedPort[] {
  if (host === undefined || network === undefined || network.internal) return [];
  if (lackedForPorts(host, network).length > 0) return [];
  return ports
    .filter((port) => selects(port, host, network))
    .map(
      ({ hosts: _hosts, fromLabel: _fromLabel, project: _project, ofService: _of, ...port }) =>
        port,
    );
}
