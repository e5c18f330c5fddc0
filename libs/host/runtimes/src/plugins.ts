// The plugins with their ports, for the simulation. The main index leaves them out, so that a host
// without Docker does not load its plugin.

export { DisabledIpv6 } from './disabled-ipv6';
export { DockerPlugin } from './docker/docker-plugin';
export type { CallHandler, DockerPorts } from './docker/docker-ports';
export { callTimeoutMs, type EngineConnection, type EngineRequest } from './docker/engine-api';
export {
  PluginState,
  PluginStateJournal,
  readPluginState,
  type Method,
  type NetworkObject,
} from './docker/plugin-core';
export { ServiceChecks } from './services/service-checks';
