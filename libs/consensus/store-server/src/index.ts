// Serves the store's contracts to clients while this replica leads.

export { answerOf, readAt } from './answers';
export { StoreServer, type Endpoint, type StoreServerPorts } from './store-server';
export { Watches, type Delivery, type WatchLimits, type WatchOpening } from './watches';
