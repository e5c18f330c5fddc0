// skein service publish and unpublish.

import type { publishPortsContract, ReplyOf } from '@skein/contracts';
import { colors, counted } from '@skein/cli-output';
import { portsText, serviceWarnings } from '@skein/gateway-client';
import type { Session } from '../framework/session';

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

export function warningLines(service: Parameters<typeof serviceWarnings>[0]): string[] {
  return serviceWarnings(service).map((text) => `${colors.yellow('warning:')} ${text}`);
}

function changedText(service: string, changed: ReplyOf<typeof publishPortsContract>): string {
  const { hostCount, behind, revision } = changed;
  const ports = portsText(changed);
  const has =
    ports === undefined ? 'no ports' : `${ports} on ${counted(hostCount, 'host', 'hosts')}`;
  const late = behind.length === 0 ? '' : `, ${colors.yellow('not yet on')} ${behind.join(', ')}`;
  // Hosts report the default routes of backends only after a port is published.
  const warnings = warningLines({ publishing: { ...changed, masqueraded: [] } });
  const text = `service ${service} publishes ${has} at revision ${revision}${late}`;
  return [text, ...warnings].join('\n');
}
