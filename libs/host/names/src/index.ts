// Name resolution for containers: zones of networks, and parsing and writing DNS messages. The host agent has the
// sockets.

export {
  addressesIn,
  aliasReplyTo,
  queryFor,
  readMessage,
  replyTo,
  type Question,
} from './dns-message';
export * from './lookups';
export { nameserversOf, searchDomainsOf } from './nameservers';
export {
  nameserversFor,
  resolverAddress,
  resolverOf,
  resolverPrefix,
  resolverRoute,
} from './resolver-address';
export { resolverSocket, type ResolverStatus } from './resolver-status';
export {
  isOwnName,
  isPublicQuestion,
  lookUp,
  searchDomain,
  type View,
  type ViewAnswer,
} from './view';
export type { Bridges, Unserved } from './view';
export { ownedNamesOf, type NamedEndpoint } from './zone-index';
export type { OwnedNames } from './stopped-names';
export { Zone, type LocalNames, type NamedService } from './zone';
export { stoppedContainers } from './stopped-containers';
export { RefusedSearches } from './refused-searches';
