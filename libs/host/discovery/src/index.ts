// A read-only Docker API with the containers of all hosts, for proxies that route by labels. A process of its own serves it
// (discovery-main.ts). These are the parts in the agent.

export { DiscoveryFeed } from './discovery-feed';
export { DiscoveryProcess, makeDiscoveryFolder } from './discovery-process';
