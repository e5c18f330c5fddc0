// Formats a forwarding row for an agent's status, and parses it when a host's programmed state is checked.

import { vxlanName } from './desired';
import type { ObservedRow } from './observed';

const noPort = 'no port';

export function rowText({ port, vteps }: ObservedRow): string {
  return [port ?? noPort, ...vteps].join(' ');
}

/** Whether the row's MAC is at a local port, neither behind the VXLAN device nor without a port. */
export function isPluggedRow(text: string): boolean {
  return !text.startsWith(noPort) && text.split(' ')[0] !== vxlanName;
}
