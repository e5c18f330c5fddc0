// skein service publish and unpublish, and how other commands show published ports.

import type { Publishing, publishPortsContract, ReplyOf } from '@skein/contracts';
import { colors, counted } from '@skein/cli-output';
import { formatPort, type PublishedPort } from '@skein/share';
import type { Session } from '../session';

const route = '/v1/networks/{network}/services/{service}/ports';

export async function publish(
  { api, out }: Session,
  network: string,
  service: string,
  ports: string[],
  { hosts }: { hosts?: Record<string, string> },
) {
  const changed = await api.post(route, { ports: [ports.join(' ')], hosts }, { network, service });
  out.show(changed, () => changedText(service, changed));
}

export async function unpublish(
  { api, out }: Session,
  network: string,
  service: string,
  ports: string[],
) {
  const changed = await api.delete(route, { network, service, ports: ports.join(' ') });
  out.show(changed, () => changedText(service, changed));
}

export function portsText(publishing: Publishing | undefined): string | undefined {
  return publishing?.ports.map(portText).join(', ') || undefined;
}

/** What keeps clients from the ports, or hides their addresses. */
export function portWarnings(publishing: Publishing | undefined): string[] {
  if (publishing === undefined) return [];
  const { ports, hostCount, unsupportedHosts, masqueraded, labelFaults, hostFaults } = publishing;
  const lines = hostFaults.map(({ host, message }) => `Host ${host}: ${message}`);
  lines.push(...labelFaults.map((fault) => `Label skein.publish has no effect: ${fault}`));
  if (ports.length > 0 && hostCount === 0) {
    lines.push(
      'No host accepts the ports: `skein host show` has the labels and features of a host',
    );
  }
  if (unsupportedHosts.length > 0) {
    lines.push(
      `Not through ${unsupportedHosts.join(', ')}: these hosts lack a feature; \`skein host show\` names it`,
    );
  }
  if (masqueraded.length > 0) {
    lines.push(
      `The client's address is hidden from ${masqueraded.join(', ')}: their default route does not use this network (see --outbound)`,
    );
  }
  return lines.map((line) => colors.yellow(line));
}

function portText(port: PublishedPort): string {
  const labels = Object.entries(port.hosts ?? {}).map(([name, value]) =>
    value === '' ? name : `${name}=${value}`,
  );
  const note = port.fromLabel ? 'by label' : labels.length > 0 && `hosts ${labels.join(',')}`;
  return note ? `${formatPort(port)} (${note})` : formatPort(port);
}

function changedText(service: string, changed: ReplyOf<typeof publishPortsContract>): string {
  const { hostCount, behind, revision } = changed;
  const ports = portsText(changed);
  const has =
    ports === undefined ? 'no ports' : `${ports} on ${counted(hostCount, 'host', 'hosts')}`;
  const late = behind.length === 0 ? '' : `, ${colors.yellow('not yet on')} ${behind.join(', ')}`;
  // Hosts report the default routes of backends only after a port is published.
  const warnings = portWarnings({ ...changed, masqueraded: [] });
  return [`service ${service} publishes ${has} at revision ${revision}${late}`, ...warnings].join(
    '\n',
  );
}
