// The nftables rules for the guard of a fenced network: frames pass only for ports in a set, from which the kernel
// removes them after a timeout, and never after a time of day. Only creates and parses text.

export interface GuardRenewal {
  readonly ports: readonly string[];
  /** Remaining time of the lease in milliseconds. */
  readonly leftMs: number;
  /** Wall-clock time at which the lease ends, in milliseconds since the epoch. */
  readonly endWallMs: number;
}

const table = 'bridge skein-guard';

/** Drops frames from or to a port that is not in the set. */
const portRules = ['iifname != @heard drop', 'oifname != @heard drop'];

/** Creates a closed guard, replacing an existing or incomplete one. */
export function closedGuard(): string {
  return [
    `table ${table}`,
    `delete table ${table}`,
    `table ${table} {`,
    '  set heard { type ifname; flags timeout; }',
    '  chain forward {',
    '    type filter hook forward priority 0; policy accept;',
    ...portRules.map((rule) => `    ${rule}`),
    '  }',
    '}',
    '',
  ].join('\n');
}

/**
 * A script that the kernel executes in one step and that replaces the ports in the set. The timeouts start when the
 * kernel gets them, which may be late. The time of day does not depend on that, so a delayed renewal can't extend the
 * lease.
 */
export function openGuard({ ports, leftMs, endWallMs }: GuardRenewal): string {
  const timeout = `timeout ${Math.max(1, Math.floor(leftMs))}ms`;
  const elements = ports.map((port) => `"${portName(port)}" ${timeout}`).join(', ');
  return [
    `flush chain ${table} forward`,
    `flush set ${table} heard`,
    `add rule ${table} forward meta time >= ${Math.ceil(endWallMs / 1_000)} drop`,
    ...portRules.map((rule) => `add rule ${table} forward ${rule}`),
    ...(ports.length === 0 ? [] : [`add element ${table} heard { ${elements} }`]),
    '',
  ].join('\n');
}

/** Whether the output of `nft list ruleset` contains the guard's hook and both rules. */
export function isWholeGuard(ruleset: string): boolean {
  const start = ruleset.indexOf(`table ${table} {`);
  if (start < 0) return false;
  const text = ruleset.slice(start, ruleset.indexOf('\n}', start));
  return text.includes('hook forward') && portRules.every((rule) => text.includes(rule));
}

function portName(port: string): string {
  if (!/^[a-z][a-z0-9]{0,14}$/.test(port)) throw new Error(`'${port}' is no port of a network`);
  return port;
}
