// The resolver process that answers containers' DNS queries and outlives the agent, and the agent's side of it.

export {
  bindSockets,
  bindSocketsWith,
  clientSocket,
  closeSockets,
  sendByDevice,
  type BoundSockets,
} from './bind-sockets';
export { sandboxMount } from './docker-files';
export { Forwarder, isFailure } from './forwarder';
export { NameFeed } from './name-feed';
export { NameserversFile } from './nameservers-file';
export { engineResolver } from './query-redirect';
export { resolverPort } from './resolver';
export type { PodmanBridge, Sandbox } from './resolver-protocol';
export type { RefusedLookup } from './resolver-protocol';
