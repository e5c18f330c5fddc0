// One Docker engine on one host of a local cluster: its folders and the command that starts it. Several engines can run on one machine,
// since each has its own folders, its own mount at /run/docker and its own network namespace.

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { enginesFolder } from '@skein/local-cluster';
import { replaceFile } from '@skein/machine';

export interface EnginePaths {
  /** The engine's API. */
  readonly socket: string;
  /** Where the engine looks for plugins: `NAME.sock`. */
  readonly plugins: string;
  /** Where the agent looks for Podman's API. */
  readonly podmanSocket: string;
  /** Images and containers. */
  readonly dataRoot: string;
  /** The engine's settings file; the machine's own is not read. */
  readonly settings: string;
  /** Sockets, namespaces and pid files. They are in the private /run of the cluster and disappear with it. */
  readonly execRoot: string;
  readonly pidFile: string;
}

export function enginePaths(dataDir: string, host: string): EnginePaths {
  const folder = join(dataDir, enginesFolder, host);
  const run = join('/run/engines', host);
  return {
    socket: join(folder, 'docker.sock'),
    plugins: join(folder, 'plugins'),
    podmanSocket: join(folder, 'podman.sock'),
    dataRoot: join(folder, 'data'),
    settings: join(folder, 'daemon.json'),
    execRoot: join(run, 'exec'),
    pidFile: join(run, 'dockerd.pid'),
  };
}

/**
 * Mounts the engine's own plugin folder at the fixed path where dockerd looks for plugins. Then a small init adopts the containerd shims,
 * which outlive the process that started them, and starts dockerd. A new dockerd would wait for the containerd of the previous one if its
 * pid file still existed, so that is deleted first.
 */
const script = [
  'mkdir -p /run/docker "$2"',
  'rm -f "$2/containerd/containerd.pid"',
  '"$0" -t tmpfs tmpfs /run/docker',
  'mkdir /run/docker/plugins',
  '"$0" --bind "$1" /run/docker/plugins',
  'shift 2',
  'exec "$@"',
].join(' && ');

export interface EngineOptions {
  readonly dataDir: string;
  readonly host: string;
  readonly programs: { readonly unshare: string; readonly mount: string };
  /** Name at the root of each hierarchy. All control groups of the engine's containers are below it. */
  readonly cgroupParent: string;
}

/** Run it as root in the host's network namespace. It writes dockerd's pid to the pid file. */
export function engineCommand(options: EngineOptions): string[] {
  const { dataDir, host, programs, cgroupParent } = options;
  const paths = enginePaths(dataDir, host);
  const { unshare, mount } = programs;
  return [
    ...[unshare, '--mount', '--', 'sh', '-c', script, mount, paths.plugins, paths.execRoot],
    ...['docker-init', '-s', '--', 'dockerd'],
    ...['--config-file', paths.settings],
    ...['--data-root', paths.dataRoot],
    ...['--exec-root', paths.execRoot],
    ...['--pidfile', paths.pidFile],
    ...['--host', `unix://${paths.socket}`],
    ...['--cgroup-parent', cgroupParent],
  ];
}

/** Creates the engine's folders and writes an empty settings file. */
export function prepareEngine(dataDir: string, host: string): void {
  const paths = enginePaths(dataDir, host);
  mkdirSync(paths.plugins, { recursive: true });
  mkdirSync(paths.dataRoot, { recursive: true });
  replaceFile(paths.settings, '{}', { isVolatile: true });
}
