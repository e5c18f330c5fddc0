// The sentences about a service that the command line and the web page both show.

import type { Backend, Publishing, ServiceView } from '@skein/contracts';
import { formatPort, type PublishedPort } from '@skein/share';

const reasons: Readonly<Record<NonNullable<Backend['reason']>, string>> = {
  host_down: 'its host is down',
  host_drained: 'its host is drained',
  starting: 'starting: its health check has not passed yet',
  unhealthy: 'unhealthy: its health check fails',
  paused: 'paused',
  stopping: 'stopping',
  stopped: 'stopped',
  check_failing: "the service's health check fails",
  check_pending: "the service's health check has no result yet",
  second_copy: 'it is a second copy: its service is on another host',
};

/** Why the backend does not serve. */
export function reasonText({ reason, detail }: Backend): string | undefined {
  return reason && `${reasons[reason]}${detail === undefined ? '' : `: ${detail}`}`;
}

export function portsText(publishing: Publishing | undefined): string | undefined {
  return publishing?.ports.map(portText).join(', ') || undefined;
}

/** What does not work as configured, keeps clients from the ports, or hides their addresses. */
export function serviceWarnings({
  faults = [],
  publishing,
}: Pick<ServiceView, 'faults' | 'publishing'>): string[] {
  if (publishing === undefined) return faults;
  const { ports, hostCount, unsupportedHosts, masqueraded, labelFaults, hostFaults } = publishing;
  const lines = [...faults, ...hostFaults.map(({ host, message }) => `Host ${host}: ${message}`)];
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
  return lines;
}

function portText(port: PublishedPort): string {
  const labels = Object.entries(port.hosts ?? {}).map(([name, value]) =>
    value === '' ? name : `${name}=${value}`,
  );
  const note = port.fromLabel ? 'by label' : labels.length > 0 && `hosts ${labels.join(',')}`;
  return note ? `${formatPort(port)} (${note})` : formatPort(port);
}
