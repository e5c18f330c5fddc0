// Settings and limits of a connection.

import type { NatsCredentials } from './credentials';

export interface NatsSettings {
  /** Addresses as `nats://host:port` or `host:port`. */
  readonly servers: readonly string[];
  /** Name of the connection in the server's monitoring. */
  readonly name: string;
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  /** Used instead of user and password. */
  readonly credentials?: NatsCredentials | undefined;
  /** PEM file with the certificates that sign those of the servers. If set, the connection requires TLS. */
  readonly caFile?: string | undefined;
  /** Prefix of reply subjects. Users with limited permissions have their own. */
  readonly inboxPrefix?: string | undefined;
  /** True for an agent, which changes its server less readily than a service does. */
  readonly isOneOfMany?: boolean | undefined;
  /** How long the first connect is retried. */
  readonly connectTimeoutMs?: number | undefined;
  /** Description of this process's services in NATS' services protocol. */
  readonly listing?: ServiceListing | undefined;
  /** For debugging: validates replies and events before they are sent. */
  readonly checkReplies?: boolean | undefined;
}

export interface ServiceListing {
  /** Semantic version. */
  readonly version: string;
  readonly description: string;
  /** Identifies the replica of a service. Default: a random id. */
  readonly instanceId?: string | undefined;
  /** False: the process answers only the requests that name its service. */
  readonly isListed?: boolean | undefined;
}

export const defaultConnectTimeoutMs = 30_000;
/** Pauses between attempts to connect or reconnect. */
export const reconnectWaitMs = { from: 50, to: 250 } as const;
/** A process leaves a silent server after three to four seconds. Servers do the same for their routes. */
export const pingIntervalMs = 1_000;
export const maxUnansweredPings = 3;
