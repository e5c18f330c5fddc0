// Actors with bounded mailboxes, which are restarted after an error.

export { ActorSystem } from './actor-system';
export {
  AskFailure,
  type ActorContext,
  type ActorRef,
  type Behavior,
  type Reply,
} from './behavior';
