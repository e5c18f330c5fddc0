// The plugins through which Docker, Podman and CNI runtimes attach containers, and what all of them share.

export { DockerBridge } from './docker/bridge/docker-bridge';
export { SystemBridgeLinks } from './docker/bridge/bridge-links';
export { StartRouter } from './docker/bridge/start-router';
export { RootlessPlugin } from './rootless/rootless-plugin';
export { runtimeBridges } from './runtime-bridges';
export { Runtimes } from './runtimes';
export { runCheck } from './services/run-check';
export { swarmGossipPort, SwarmWatch } from './docker/swarm-watch';
