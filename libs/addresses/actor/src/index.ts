// Actors with bounded mailboxes, which are restarted after an error.

export { ActorSystem } from './actor-system';
export * from './behavior';
