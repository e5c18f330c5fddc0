// The problems of the machine itself: settings that no program reads, a full table of tracked
// connections, and the missing routes of a manager's NATS server.

import { join } from 'node:path';
import type { HostState } from '@skein/agent';
import { listed } from '@skein/basics';
import { defaultPorts, ignoredSettings, readDescription, stateDir } from '@skein/install';
import { trackedConnections } from '@skein/netlink';
import { report, type Report } from '@skein/problems';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import type { LateMessenger } from '../nats/late-messenger';
import { RegularCheck } from '../regular-check';

/** The kernel makes room by dropping unanswered entries, so a full table is rarely seen. */
const fullPart = 0.95;
/** Tables below this part take turns, so that a look costs no more on a host with many networks. */
const emptyPart = 0.01;
const emptyTablesPerLook = 5;

type Table = Awaited<ReturnType<typeof trackedConnections>>;

/** Returns a function that reads the tables of these namespaces, and leaves out some empty ones. */
export function tableReader(
  read = trackedConnections,
): (namespaces: readonly string[]) => Promise<Map<string, Table>> {
  /** In the order of their turns. */
  let empty: string[] = [];
  return async (namespaces) => {
    const skipped = empty.slice(emptyTablesPerLook).filter((netns) => namespaces.includes(netns));
    const tables = new Map<string, Table>();
    for (const netns of namespaces)
      if (!skipped.includes(netns)) tables.set(netns, await read(netns));
    const found = [...tables].filter(([, table]) => !table || table.count < table.most * emptyPart);
    empty = [...skipped, ...found.map(([netns]) => netns)];
    return tables;
  };
}

export function machinePart(
  { identityDir, netnsDir, netnsPrefix }: HostAgentConfig,
  { share, logger }: HostState,
  messenger: LateMessenger,
): HostPart {
  // The agent of a local cluster has no files in /etc/skein.
  const isInstalled = identityDir === stateDir;
  const readTables = tableReader();
  let problems: Report[] = [];
  const look = async (): Promise<void> => {
    const ofNetworks = share().networks.map(({ name, vni }) => ({
      place: `in network ${name}`,
      netns: join(netnsDir, `${netnsPrefix}${vni}`),
    }));
    const tables = await readTables(ofNetworks.map(({ netns }) => netns));
    problems = [
      ...(isInstalled ? ignoredSettings() : []),
      ...routeProblems(messenger.current?.missingRoutes ?? []),
      ...trackingProblems('of its own', await trackedConnections('/proc/self/ns/net')),
      ...ofNetworks.flatMap(({ place, netns }) =>
        trackingProblems(place, tables.get(netns) ?? null),
      ),
    ];
  };
  const check = new RegularCheck('look for problems', look, logger);
  return { start: () => check.start(), stop: () => check.stop(), problems: () => problems };
}

export function trackingProblems(place: string, table: Table): Report[] {
  const isFull = table !== null && table.most > 0 && table.count >= table.most * fullPart;
  return isFull ? [report('tracking_full', { ...table, place })] : [];
}

function routeProblems(servers: readonly string[]): Report[] {
  if (servers.length === 0) return [];
  const addresses = listed(servers.map((server) => server.replace(/:\d+$/, '')));
  const port = (readDescription()?.ports ?? defaultPorts).routes;
  return [report('route_missing', { addresses, port })];
}
