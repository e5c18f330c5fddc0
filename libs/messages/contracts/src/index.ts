// The public face: every conversation, event, record and error code of Skein.

// Whoever uses a contract handles its errors.
export * from '@skein/errors';
export * from './contract';
export * from './each-contract';
export * from './store-outcome';
export * from './names';
export * from './limits';
export * from './message-size';
export * from './long-list';
export { pageOf, type PageRequest } from './page';
export * from './precondition';
export * from './store';
export * from './store-batch';
export * from './backup';
export * from './consensus';
export * from './store-upkeep';
export * from './replica';
export * from './state';
export * from './features';
export * from './idempotency';
export * from './ipam';
export * from './share';
export * from './faults';
export * from './host-agent';
export * from './reachability';
export type { LocalStatus } from './local-status';
export * from './traffic';
export * from './hosts';
export * from './registry';
export * from './first-release';
export * from './services';
export * from './own-endpoints';
export * from './docker-swarm';
export * from './access';
export * from './joining';
export * from './events';
