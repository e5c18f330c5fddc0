// Public API: the networks in the store, and the routing of commands to the actors that allocate their addresses.

export { AddressRouter } from './address-router';
export { callOptions, NetworkCatalog } from './network-catalog';
export { addSubnet, changeNetwork } from './network-changes';
export { addressesOfEachService, sendInBatches, unlessRestored } from './network-services';
