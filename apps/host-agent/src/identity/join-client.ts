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

const timeoutMs = 2_000;

export function joinClient({ host, publicKey, servers, ...server }: JoinClientOptions): JoinClient {
  const settings = () => ({
    ...server,
    servers: servers(),
    name: `join-${host}`,
    inboxPrefix: inboxPrefixOf('join'),
    timeoutMs,
  });
  return {
    join: (token) => Messenger.requestOnce(settings(), joinContract, { token, host, publicKey }),
    renew: () => Messenger.requestOnce(settings(), renewCredentialContract, { host, publicKey }),
  };
}
