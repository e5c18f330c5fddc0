// The command lines that run a program in a container or on a host of a local cluster.

import { join } from 'node:path';
import { netnsOfContainer } from './network';
import type { RunRecord } from './run-record';
import { netnsOfHost } from './service-list';

export type EnterPrograms = Readonly<Record<'nsenter' | 'unshare' | 'mount', string>>;

/** Has the resolv.conf of each container. */
export const resolverDir = '/run/skein-resolv';

/** For a caller in the cluster's namespaces. A container gets its own resolver. */
export function enterCommand(
  programs: EnterPrograms,
  netns: string,
  container: string | undefined,
  argv: readonly string[],
): string[] {
  const enter = [programs.nsenter, `--net=/run/netns/${netns}`, '--'];
  if (container === undefined) return [...enter, ...argv];
  const script = '[ ! -f "$0" ] || "$1" --bind "$0" /etc/resolv.conf || exit 125; shift; exec "$@"';
  const withResolver = ['sh', '-c', script, join(resolverDir, container), programs.mount];
  return [...enter, programs.unshare, '--mount', '--', ...withResolver, ...argv];
}

/** For a caller outside of the cluster's namespaces. */
export function commandInWorld(
  { supervisor, userNamespace }: RunRecord,
  programs: EnterPrograms,
  place: { container: string } | { host: string } | { world: true },
  argv: readonly string[],
): string[] {
  const user = userNamespace ? ['--user', '--preserve-credentials'] : [];
  const namespaces = [...user, '--mount', '--pid', '--net', '--ipc'];
  const world = [programs.nsenter, '--target', String(supervisor.pid), ...namespaces, '--'];
  if ('world' in place) return [...world, ...argv];
  const container = 'container' in place ? place.container : undefined;
  const netns = 'host' in place ? netnsOfHost(place.host) : netnsOfContainer(place.container);
  return [...world, ...enterCommand(programs, netns, container, argv)];
}
