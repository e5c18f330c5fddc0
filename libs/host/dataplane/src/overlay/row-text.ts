// Formats a forwarding row for an agent's status, and parses it when a host's programmed state is checked.

import type { ForwardingRow } from '@skein/kernel';
import { isVxlanName } from '../names';

const noPort = 'no port';

export function rowText(port: ForwardingRow['port'], destinations: readonly string[]): string {
  return [port ?? noPort, ...destinations].join(' ');
}

/** Whether the row's MAC is at a local port, neither behind a VXLAN device nor without a port. */
export function isPluggedRow(text: string): boolean {
  return !text.startsWith(noPort) && !isVxlanName(text.split(' ')[0]);
}
