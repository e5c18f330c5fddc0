import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { release } from 'node:os';
import { compareVersions } from '@skein/basics';
import { lackingNamespaces } from '../support/run-scenario';

/** Why this machine can't run the fast path; null if it can. */
export async function lackingFastPath(): Promise<string | null> {
  // A user namespace may not load eBPF.
  if (process.getuid?.() !== 0) return 'needs root';
  if (compareVersions(`${/^\d+\.\d+/.exec(release())?.[0]}.0`, '6.6.0') < 0)
    return 'needs Linux 6.6';
  if (!existsSync('/proc/sys/net/bridge')) return 'not loaded: modprobe br_netfilter';
  if (!existsSync('/sbin/ethtool')) return 'not installed: apt install ethtool';
  if (!existsSync('/sbin/sysctl')) return 'not installed: apt install procps';
  const { stdout } = spawnSync('/sbin/ldconfig', ['-p'], { encoding: 'utf8' });
  return stdout.includes('libbpf.so.1')
    ? lackingNamespaces()
    : 'not installed: apt install libbpf1';
}
