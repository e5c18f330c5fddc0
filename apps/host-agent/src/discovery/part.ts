// Serves the socket on which proxies find the containers of all hosts, if the host has one.

import type { HostState } from '@skein/agent';
import { DiscoveryFeed, DiscoveryProcess, makeDiscoveryFolder } from '@skein/discovery';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import type { Gossip } from '../membership/gossip';

export function discoveryPart(
  { discoveryDir, hostName }: HostAgentConfig,
  { share, time, logger }: HostState,
  gossip: Gossip,
): HostPart {
  if (discoveryDir === undefined) return {};
  const server = new DiscoveryProcess(discoveryDir, hostName, logger);
  const checkSuspects = (): Promise<void> => gossip.checkSuspects();
  const feed = new DiscoveryFeed({ server, share, checkSuspects, time });
  return {
    beforeRuntimesStart: () => makeDiscoveryFolder(discoveryDir, logger),
    stop: () => feed.stop(),
    event: (event) => {
      if (event.kind === 'hostsLost') feed.avoid(event.hosts);
    },
    shareChanged: (changes) => feed.follow(changes?.endpoints ?? null),
    kernelProgrammed: () => feed.started(),
  };
}
