// The ports that a runtime was asked to publish for a container, as the ports that its host leads to the endpoint. Pure.

import { SkeinError, maxHostPorts } from '@skein/contracts';
import { formatAddress, parseAddress } from '@skein/ip';
import { portsOverlap, type SharedPort } from '@skein/share';
import type { PublishedPort } from '../containers/published-ports';

/** Joins consecutive ports. Throws for ports that cannot be published, or that overlap `taken`. */
export function hostPortsOf(
  ports: readonly PublishedPort[],
  taken: readonly SharedPort[],
): SharedPort[] {
  const ranges: SharedPort[] = [];
  const sorted = ports
    .map(singlePort)
    .sort((one, other) => kindOf(one).localeCompare(kindOf(other)) || one.port - other.port);
  for (const next of sorted) {
    const last = ranges.at(-1);
    const count = last?.count ?? 1;
    const isSameKind = last !== undefined && kindOf(last) === kindOf(next);
    if (isSameKind && next.port < last.port + count) continue;
    const isNextPort = isSameKind && next.port === last.port + count;
    if (isNextPort && next.targetPort === last.targetPort + count) last.count = count + 1;
    else ranges.push(next);
  }
  if (ranges.length > maxHostPorts)
    throw refusal(`${ranges.length} ports and ranges`, `the limit is ${maxHostPorts}`);
  const clash = ranges.find((own) => taken.some((other) => portsOverlap(own, other)));
  if (clash !== undefined) {
    const message = `${clash.port}/${clash.protocol}`;
    throw refusal(message, 'a service or another container has it on this host');
  }
  return ranges;
}

function singlePort(published: PublishedPort): SharedPort {
  const { hostPort: port, containerPort: targetPort, protocol: text, hostAddress } = published;
  const protocol = text.toLowerCase();
  if (protocol !== 'tcp' && protocol !== 'udp')
    throw refusal(`${port}/${protocol}`, 'only TCP and UDP are supported');
  if (!hostAddress) return { protocol, port, targetPort };
  const address = parseAddress(hostAddress);
  if (!address.ok) throw refusal(`${port}/${protocol}`, address.message);
  return { protocol, address: formatAddress(address.value), port, targetPort };
}

const kindOf = ({ protocol, address = '' }: SharedPort): string => `${protocol} ${address}`;

function refusal(ports: string, reason: string): SkeinError {
  return new SkeinError('invalid_request', `Cannot publish ${ports}: ${reason}`);
}
