// The container runtimes of this host, and Docker's own bridge. Their code is in
// libs/host/runtimes.

import type { Agent, HostState } from '@skein/agent';
import { systemTime } from '@skein/machine';
import type { NameFeed } from '@skein/resolver';
import { DockerBridge, Runtimes, StartRouter, SystemBridgeLinks } from '@skein/runtimes';
import type { SwarmWatch } from '@skein/runtimes';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import { AgentRuntimesController } from './runtimes.controller';

export function dockerBridgePart(
  { dockerSocket }: HostAgentConfig,
  { current, share, mailbox, time, logger }: HostState,
): HostPart & { dockerBridge: DockerBridge; links: SystemBridgeLinks } {
  const links = new SystemBridgeLinks(dockerSocket);
  const dockerBridge = new DockerBridge({
    links,
    starts: new StartRouter(dockerSocket, logger),
    networks: () => share().networks,
    endpoint: (id) => current.endpoint(id),
    program: async () => (await mailbox.program()).bridgeGuardFault,
    time,
    logger,
  });
  return {
    dockerBridge,
    links,
    stop: () => dockerBridge.stop(),
    taken: (changes) => dockerBridge.taken(changes),
  };
}

export function runtimesPart(
  config: HostAgentConfig,
  { endpoints, state }: Agent,
  names: NameFeed,
  { dockerBridge, links }: ReturnType<typeof dockerBridgePart>,
  swarm: SwarmWatch,
): HostPart & Runtimes {
  const runtimes = new Runtimes();
  const onDataRoot = (folder?: string): void => swarm.follow(folder);
  const host = { ...config, endpoints, names, onDataRoot, logger: state.logger, time: systemTime };
  // `Runtimes` has its other hooks itself, since the simulation runs them too.
  return Object.assign(runtimes, {
    controllers: [AgentRuntimesController],
    providers: [runtimes],
    open: async () => {
      await links.load();
      await runtimes.openPlugins(host, dockerBridge);
    },
  });
}
