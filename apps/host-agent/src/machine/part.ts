// The problems of the machine itself: settings that no program reads, a full table of tracked
// connections, and the missing routes of a manager's NATS server.

import { join } from 'node:path';
import type { HostState } from '@skein/agent';
import { listed } from '@skein/basics';
import { defaultPorts, ignoredSettings, readDescription, stateDir } from '@skein/install';
import { documentedSettings } from '@skein/machine';
import { trackedConnections } from '@skein/netlink';
import { report, type Report } from '@skein/problems';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import type { LateMessenger } from '../nats/late-messenger';

/** The kernel makes room by dropping unanswered entries, so a full table is rarely seen. */
const fullPart = 0.95;

export function machinePart(
  { identityDir, netnsDir, netnsPrefix }: HostAgentConfig,
  { share }: HostState,
  messenger: LateMessenger,
): HostPart {
  // The agent of a local cluster has no files in /etc/skein.
  const manual = identityDir === stateDir ? documentedSettings() : undefined;
  return {
    problems: async () => {
      const ofNetworks = share().networks.map(({ name, vni }) => ({
        place: `in network ${name}`,
        netns: join(netnsDir, `${netnsPrefix}${vni}`),
      }));
      const tables = [{ place: 'of its own', netns: '/proc/self/ns/net' }, ...ofNetworks].map(
        async ({ place, netns }) => trackingProblems(place, await trackedConnections(netns)),
      );
      return [
        ...(manual ? ignoredSettings(manual) : []),
        ...routeProblems(messenger.current?.missingRoutes ?? []),
        ...(await Promise.all(tables)).flat(),
      ];
    },
  };
}

export function trackingProblems(
  place: string,
  table: Awaited<ReturnType<typeof trackedConnections>>,
): Report[] {
  const isFull = table !== null && table.most > 0 && table.count >= table.most * fullPart;
  return isFull ? [report('tracking_full', { ...table, place })] : [];
}

function routeProblems(servers: readonly string[]): Report[] {
  if (servers.length === 0) return [];
  const addresses = listed(servers.map((server) => server.replace(/:\d+$/, '')));
  const port = (readDescription()?.ports ?? defaultPorts).routes;
  return [report('route_missing', { addresses, port })];
}
