// Public API: typed requests and events over NATS.

export type { ConnectionStatus } from './connection';
export * from './conversations';
export * from './credentials';
export { Deadline } from './deadline';
export { FailingTasks } from './failing-tasks';
export { logFailure, silentLogger, type Failure, type Logger } from './logger';
export { Messenger } from './messenger';
export type { ConversationObserver } from './observer';
export { answerEach, RequestBatcher, type BatchedRequest } from './request-batcher';
export { causeOf, onBehalfOf, type OnBehalfOf, type RequestContext } from './request-context';
export type { RequestOptions } from './requester';
export { ServerChoice, type Reach } from './server-choice';
export type { ServeOptions, ServiceEndpoints } from './service-endpoints';
export type { Handler, Serving } from './serving';
export { defaultConnectTimeoutMs, type NatsSettings, type ServiceListing } from './settings';
export type { Subscription } from './subscription';
export {
  outcomeOf,
  until,
  within,
  type TraceSpan,
  type TraceSpanFacts,
  type TraceSpanKind,
  type TraceSpanOutcome,
  type TraceSpanStart,
  type Tracing,
} from './tracing';
export type { Message, SubscribeOptions, Transport, TransportSubscription } from './transport';
export { parseBody } from './validation';
export { requestIdHeader, timeoutHeader } from './wire';
