// Public API: routes commands to the actors that allocate the addresses of networks.

export {
  AddressRouter,
  errorOf,
  replyOrThrow,
  type ActorService,
  type AddressRouterOptions,
} from './address-router';
export { demandHostFeatures } from './host-features';
