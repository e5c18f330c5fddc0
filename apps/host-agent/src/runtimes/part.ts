// The container runtimes of this host, and Docker's own bridge. Their code is in
// libs/host/runtimes. A plugin whose socket or folder is not among the settings stays off.

import { join } from 'node:path';
import type { Agent, HostState } from '@skein/agent';
import { NameserversFile, type NameFeed } from '@skein/resolver';
import { CallFolder, CniPlugin, DefaultRoutes } from '@skein/runtimes';
import { DisabledIpv6, DockerBridge, Enrolment, isOfNetavark } from '@skein/runtimes';
import { PodmanLink, PodmanPlugin, runCheck, Runtimes, ServiceChecks } from '@skein/runtimes';
import { StartRouter, SystemBridgeLinks, systemDockerPlugin } from '@skein/runtimes';
import type { DockerPlugin, RuntimeAnswers, SwarmWatch } from '@skein/runtimes';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import { AgentRuntimesController } from './runtimes.controller';

type BridgePart = HostPart & { dockerBridge: DockerBridge; links: SystemBridgeLinks };

export function dockerBridgePart(
  { dockerSocket }: HostAgentConfig,
  { current, share, mailbox, time, logger }: HostState,
): BridgePart {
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
    shareChanged: (changes) => dockerBridge.shareChanged(changes),
  };
}

export function enrolmentPart({ endpoints, state: { hostId, logger } }: Agent): Enrolment {
  return new Enrolment({ hostId, cluster: endpoints.side, logger });
}

/** Docker, also in Swarm mode. */
export function dockerParts(
  { hostId, bootId, pluginSocket, dockerSocket, stateDir }: HostAgentConfig,
  { endpoints, state: { logger } }: Agent,
  needs: { enrolment: Enrolment; names: NameFeed; bridge: BridgePart; swarm: SwarmWatch },
): { parts: HostPart[]; docker?: DockerPlugin } {
  const { enrolment, names, bridge, swarm } = needs;
  if (pluginSocket === undefined)
    return { parts: [{ beforeRuntimesStart: () => bridge.links.load() }] };
  const { plugin, listen, leaveProxy } = systemDockerPlugin({
    bridge: bridge.dockerBridge,
    onDataRoot: (folder) => swarm.follow(folder),
    hostId,
    bootId,
    pluginSocket,
    dockerSocket,
    stateDir,
    endpoints,
    enrolment,
    names,
    logger,
  });
  const proxy = { beforeRuntimesStart: () => bridge.links.load().then(listen), stop: leaveProxy };
  return { parts: [plugin, proxy], docker: plugin };
}

/** Root's Podman and the CNI runtimes, which call the same script. */
export function scriptParts(
  { hostId, bootId, podmanSocket: socket, cniDir: path, stateDir, resolvConf }: HostAgentConfig,
  { endpoints, state: { time, logger } }: Agent,
  { enrolment, names }: { enrolment: Enrolment; names: NameFeed },
): { parts: HostPart[]; podman: RuntimeAnswers } {
  const ofHost = { hostId, endpoints, time, logger };
  const link = socket ? new PodmanLink({ ...ofHost, socket, stateDir, names }) : undefined;
  if (path === undefined) return { parts: link ? [link] : [], podman: link ?? { down: [] } };

  const nameservers = new NameserversFile(resolvConf);
  const searchDomains = (): readonly string[] => nameservers.searchDomains();
  const cni = new CniPlugin({ ...ofHost, podman: link, searchDomains });
  const hasSocket = link !== undefined;
  const plugin = new PodmanPlugin({ ...ofHost, bootId, stateDir, hasSocket, enrolment, cni });
  const folder = new CallFolder({
    answer: (call) => (isOfNetavark(call) ? plugin : cni).answer(call),
    path,
    time,
    logger,
  });
  const calls = { beforeRuntimesStart: () => folder.start(), stop: () => folder.stop() };
  const podman: RuntimeAnswers = {
    get down() {
      return link?.down ?? [];
    },
    awaitNetwork: (networkId, limit) => plugin.awaitNetwork(networkId, limit),
  };
  return { parts: [link ?? {}, cni, plugin, calls], podman };
}

/** The parts that serve the containers of all runtimes. */
export function containerParts(
  { hostId, netnsDir, netnsPrefix }: HostAgentConfig,
  { endpoints, state: { time, logger } }: Agent,
  all: readonly RuntimeAnswers[],
): HostPart[] {
  const runtimes = new Runtimes(all);
  const namespaceOf = (vni: number): string => join(netnsDir, `${netnsPrefix}${vni}`);
  return [
    runtimes,
    { controllers: [AgentRuntimesController], providers: [runtimes] },
    new DisabledIpv6({ hostId, endpoints, time, logger }),
    new DefaultRoutes({ hostId, endpoints, time, logger }),
    new ServiceChecks({
      hostId,
      cluster: endpoints.side,
      namespaceOf,
      run: runCheck,
      time,
      logger,
    }),
  ];
}
