// A host of a local cluster, for the runtimes that use CNI plugins.

import { existsSync } from 'node:fs';
import { lackingForEngines } from './requirements';

export interface ProgramAnswer {
  /** Null if a signal ended the program. */
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface CniHost {
  /** For the files of the runtimes. Short, since it contains sockets. */
  readonly folder: string;
  /** The PATH with the programs for containers. */
  readonly path: string;
  /** The control group that is removed with the cluster. */
  readonly cgroupParent: string;
  /** Runs a program on the host. */
  readonly run: (argv: string[]) => Promise<ProgramAnswer>;
}

/** Where Debian has the standard plugins. */
export const cniPlugins = '/usr/lib/cni';

/** What Podman and containerd lack on this machine, as text, or null. */
export function lackingForCni(path: string): string | null {
  if (!existsSync(cniPlugins)) return 'not installed: containernetworking-plugins';
  return lackingForEngines(path, ['podman', 'ctr']);
}
