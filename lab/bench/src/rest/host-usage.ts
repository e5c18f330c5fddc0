// What booted hosts use in a stretch of time: bytes on their links, and processor time and memory by their cgroups.

import { setTimeout as delay } from 'node:timers/promises';
import type { HostId, Hosts } from '@skein/application';

export interface Usage {
  /** Of Ethernet frames, both ways, in a minute. */
  readonly kilobytes: number;
  /** Of the whole host, in a minute. */
  readonly cpuSeconds: number;
  /** The same by systemd's unit. */
  readonly cpuSecondsByUnit: Readonly<Record<string, number>>;
  /** Of Skein's processes. */
  readonly privateMib: number;
}

/** Prints lines of a name and a number. */
const counters = `
  ip -s link show "to-$1" | awk 'NR == 4 || NR == 6 { sum += $1 } END { print "bytes", sum }'
  usage() { awk -v name="$2" '$1 == "usage_usec" { print name, $2 }' "$1/cpu.stat"; }
  usage "$groups/$1" host
  for unit in $(find "$groups/$1" -type d -name '*.service'); do usage "$unit" "\${unit##*/}" || [ ! -e "$unit" ]; done`;
/**
 * `Private_Dirty` would also count pages of Node's own files, since the hosts' disks are in memory.
 * The upkeep is left out: it runs for a second each hour.
 */
const privateKib = `
  for process in $(find "$groups/$1" -regex '.*/skein[^/]*service/cgroup.procs' ! -path '*/skein-upkeep.*' -exec cat {} +); do
    cat "/proc/$process/smaps_rollup"
  done | awk '$1 == "Anonymous:" { sum += $2 } END { print sum + 0 }'`;

async function read(hosts: Hosts, host: HostId): Promise<Map<string, number>> {
  const lines = (await hosts.outside(counters, host)).split('\n').map((line) => line.split(' '));
  return new Map(lines.map(([name = '', value]) => [name, Number(value)]));
}

export function usageOf(hosts: Hosts, ids: readonly HostId[], seconds: number): Promise<Usage[]> {
  return Promise.all(
    ids.map(async (host) => {
      const before = await read(hosts, host);
      await delay(seconds * 1_000);
      const after = await read(hosts, host);
      const perMinute = (name: string): number =>
        (((after.get(name) ?? 0) - (before.get(name) ?? 0)) * 60) / seconds;
      const units = [...after.keys()].filter((name) => name.endsWith('.service'));
      return {
        kilobytes: perMinute('bytes') / 1_000,
        cpuSeconds: perMinute('host') / 1e6,
        cpuSecondsByUnit: Object.fromEntries(units.map((name) => [name, perMinute(name) / 1e6])),
        privateMib: Number(await hosts.outside(privateKib, host)) / 1_024,
      };
    }),
  );
}
