// The container runtimes of a host. ARCHITECTURE.md has the path of a container's start.
//
// containers/  one value for a container, and all that is decided from it
// docker/      Docker's adapter, and its plugin protocol
// podman/      Podman's adapter, and netavark's calls
// cni/         the plugin's script, and the interfaces of the containers that it attaches
// rootless/    the limits and names of a user's Podman
// projects/    which project has a name, and which copy of a service serves

export { CallFolder } from './cni/call-folder';
export { CniPlugin } from './cni/cni-plugin';
export { runCheck } from './containers/checks/run-check';
export { ServiceChecks } from './containers/checks/service-checks';
export { Enrolment } from './containers/networks/enrolment';
export { DefaultRoutes } from './containers/reports/default-routes';
export { DisabledIpv6 } from './containers/reports/disabled-ipv6';
export { Runtimes, type RuntimeAnswers } from './containers/runtimes';
export { SystemBridgeLinks } from './docker/bridge/bridge-links';
export { DockerBridge } from './docker/bridge/docker-bridge';
export { StartRouter } from './docker/bridge/start-router';
export { DockerPlugin } from './docker/docker-plugin';
export type { CallHandler, DockerPorts } from './docker/docker-ports';
export { callTimeoutMs, type EngineConnection, type EngineRequest } from './docker/engine-api';
export { PluginState, PluginStateJournal, readPluginState } from './docker/plugin-core';
export type { Method, NetworkObject } from './docker/plugin-core';
export { fixedReplies, replyWithoutAgent } from './docker/plugin-core/fixed-replies';
export { swarmGossipPort, SwarmWatch } from './docker/swarm-watch';
export { systemDockerPlugin } from './docker/system-plugin';
export { noteFile } from './note-file';
export { PodmanLink } from './podman/podman-link';
export { isOfNetavark, PodmanPlugin } from './podman/podman-plugin';
export { RootlessPlugin } from './rootless/rootless-plugin';
export { runtimeBridges } from './runtime-bridges';
