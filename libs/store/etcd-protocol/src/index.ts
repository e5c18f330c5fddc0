// The etcd v3 gRPC API: messages, and a service definition and a client for each service, generated from etcd's own
// files in ../proto (../buf.gen.yaml says how). 64-bit integers are bigint; keys and values are Buffers.

export { Event, Event_EventType, KeyValue } from './generated/kv';
export * from './generated/rpc';
export { valueBytes, valueText } from './values';
