// The last way to a manager: WebSockets over TLS, for hosts that can open only such connections.

export { ManagerPorts } from './manager-ports';
export { isRelayRequest, type RelayAccess } from './protocol';
export { openRelay, type Relay } from './relay-client';
export { RelayProcess } from './relay-process';
export { RelayServer } from './relay-server';
