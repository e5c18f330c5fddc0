// The parts with which a leader answers the clients of the store.

export { answerOf, readAt, write } from './answers';
export { BatchHandler } from './batch-handler';
export { historyOf } from './key-history';
export { demandUsersLease, demandUsersLeases, ownerOf } from './own-leases';
export { StoreServer } from './store-server';
export {
  renewWithinMs,
  Watches,
  type Delivery,
  type WatchLimits,
  type WatchOpening,
} from './watches';
