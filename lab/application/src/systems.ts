// The root file systems of the hosts and of the application's image. debootstrap makes them once, which takes some minutes.

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execute, succeeded } from './execute';

const packages = {
  host: 'systemd,systemd-sysv,dbus,procps,iproute2,nftables,iputils-ping,libatomic1,docker.io,docker-compose,iptables',
  // As in examples/shop/Dockerfile, which needs a registry.
  image: 'nginx-light,redis-server,python3,python3-redis,curl,iputils-ping',
} as const;

/** The hosts' distributions with their suites. The last is the oldest that Skein supports. */
export const distributions = { 'debian-12': 'bookworm', 'debian-11': 'bullseye' } as const;
export type Distribution = keyof typeof distributions;

/** Returns the system's folder. `onSlow` is called if it must be made. */
export async function system(
  kind: keyof typeof packages,
  distribution: Distribution,
  { folder, signal, onSlow }: { folder: string; signal: AbortSignal; onSlow: () => void },
): Promise<string> {
  const digest = createHash('sha256').update(packages[kind]).digest('hex').slice(0, 8);
  const path = join(folder, `${kind}-${distribution}-${digest}`);
  if (existsSync(`${path}.done`)) return path;
  onSlow();
  rmSync(path, { recursive: true, force: true });
  mkdirSync(path, { recursive: true });
  // debootstrap mounts /proc and /sys, which must not stay if it is interrupted.
  const apart = ['unshare', '--mount', '--pid', '--fork', '--kill-child'];
  const options = ['--variant=minbase', `--include=${packages[kind]}`];
  const command = [...apart, 'debootstrap', ...options, distributions[distribution], path];
  succeeded(await execute(command, { signal, timeoutMs: 1_800_000 }));
  rmSync(join(path, 'var/cache/apt/archives'), { recursive: true, force: true });
  writeFileSync(`${path}.done`, '');
  return path;
}
