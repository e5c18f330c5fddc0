// Name resolution for containers: zones of networks, and parsing and writing DNS messages. The host agent has the
// sockets.

export {
  addressesIn,
  addressesOfName,
  queryFor,
  readMessage,
  replyTo,
  type AnsweredAddress,
  type Question,
} from './dns-message';
export { nameserversOf, searchDomainsOf } from './nameservers';
export {
  nameserversFor,
  resolverAddress,
  resolverOf,
  resolverPrefix,
  resolverRoute,
} from './resolver-address';
export { resolverSocket, type ResolverStatus } from './resolver-status';
export { lookUp, searchDomain, type View, type ViewAnswer } from './view';
export { Zone, type LocalNames, type NamedEndpoint, type NamedService } from './zone';
