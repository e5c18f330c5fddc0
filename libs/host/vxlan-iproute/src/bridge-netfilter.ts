// The module `br_netfilter`, which Docker loads, makes bridged frames pass the IP firewall hooks, by default in each
// new namespace. Networks have no rules at these hooks, so that would only slow each frame down.

import { existsSync } from 'node:fs';

/** False unless the module is loaded. */
export const mayHaveBridgeNetfilter = (): boolean => existsSync('/proc/sys/net/bridge');

/**
 * Runs `then` for each setting (IPv4, IPv6 and ARP) that this kernel has and allows to be changed, in the current
 * namespace.
 */
const perSwitch = (then: string): string =>
  `for f in /proc/sys/net/bridge/bridge-nf-call-*; do [ -w "$f" ] || continue; ${then}; done`;

export const withoutBridgeNetfilter = ['sh', '-c', perSwitch('echo 0 > "$f"')];

/** Runs `command`, and first prints a line for each setting that is on. */
export function withoutBridgeNetfilterRun(command: readonly string[]): string[] {
  const tell = perSwitch('read -r v < "$f"; [ "$v" = 0 ] || echo "detour $f"');
  return ['sh', '-c', `${tell}; exec "$@"`, 'sh', ...command];
}

export function hasBridgeNetfilter(said: string): boolean {
  return /^detour /m.test(said);
}
