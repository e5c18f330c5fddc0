// Checks whether this machine can run Docker engines in namespaces.

import { accessSync, constants, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { hierarchies } from '@skein/local-cluster';

const programs = ['dockerd', 'docker', 'containerd', 'runc', 'docker-init', 'iptables', 'busybox'];
/** Debian's packages, for the programs that have another name. */
const packageOf: Readonly<Record<string, string>> = {
  dockerd: 'docker.io',
  docker: 'docker.io',
  'docker-init': 'docker.io',
  busybox: 'busybox-static',
};

/** What is missing, as text, or null. */
export function lackingForEngines(
  path = process.env['PATH'] ?? '',
  more: string[] = [],
): string | null {
  if (process.getuid?.() !== 0) return 'a Docker engine needs root';
  const folders = `${path}:/usr/sbin:/sbin`.split(':');
  const has = (program: string): boolean =>
    folders.some((folder) => existsSync(join(folder, program)));
  const missing = [...programs, ...more].filter((program) => !has(program));
  const packages = new Set(missing.map((program) => packageOf[program] ?? program));
  if (packages.size > 0) return `not installed: apt install ${[...packages].join(' ')}`;
  const groups = hierarchies();
  if (groups.length === 0) return 'no control groups are mounted';
  if (!groups.some(isWritable)) return 'control groups are mounted read-only';
  if (!readFileSync('/proc/filesystems', 'utf8').includes('\toverlay\n')) {
    return 'the kernel has no overlay file system';
  }
  return null;
}

function isWritable(folder: string): boolean {
  try {
    accessSync(folder, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
