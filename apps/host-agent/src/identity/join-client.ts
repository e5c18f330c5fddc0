// Requests a host's credential over NATS. Each request has its own connection as the user `join`, whose permissions allow only to join
// and to renew.

import { joinContract, renewCredentialContract } from '@skein/contracts';
import { inboxPrefixOf } from '@skein/authority';
import { Messenger, type NatsCredentials } from '@skein/messaging';
import type { JoinClient } from './host-identity';

export interface JoinClientOptions {
  readonly servers: () => readonly string[];
  readonly caFile: string | undefined;
  readonly credentials: NatsCredentials;
  readonly host: string;
  readonly publicKey: string;
}

/** Short at first, so that an agent soon turns to its saved credential. A slow machine needs longer for TLS alone. */
const timeoutsMs = { first: 2_000, later: 10_000 };
const quickAttempts = 2;

export function joinClient({ host, publicKey, servers, ...server }: JoinClientOptions): JoinClient {
  let attempts = 0;
  const settings = () => ({
    ...server,
    servers: servers(),
    name: `join-${host}`,
    inboxPrefix: inboxPrefixOf('join'),
    timeoutMs: (attempts += 1) <= quickAttempts ? timeoutsMs.first : timeoutsMs.later,
  });
  return {
    join: (token) => Messenger.requestOnce(settings(), joinContract, { token, host, publicKey }),
    renew: () => Messenger.requestOnce(settings(), renewCredentialContract, { host, publicKey }),
  };
}
