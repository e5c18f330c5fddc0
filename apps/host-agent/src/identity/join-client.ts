// Requests a host's credential over NATS. Each request has its own connection as the user `join`, whose permissions allow only to join
// and to renew.

import {
  joinContract,
  renewCredentialContract,
  SkeinError,
  type Contract,
  type ReplyOf,
  type RequestOf,
} from '@skein/contracts';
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
  const ask = async <C extends Contract>(contract: C, body: RequestOf<C>): Promise<ReplyOf<C>> => {
    const settings = {
      ...server,
      servers: servers(),
      name: `join-${host}`,
      connectTimeoutMs: timeoutMs,
    };
    const messenger = await Messenger.connect({ ...settings, inboxPrefix: inboxPrefixOf('join') });
    try {
      return await messenger.request(contract, body, { timeoutMs, retryUnavailable: true });
    } finally {
      // An error while closing does not change the answer.
      await messenger.drain().catch((thrown: unknown) => SkeinError.from(thrown));
    }
  };
  return {
    join: (token) => ask(joinContract, { token, host, publicKey }),
    renew: () => ask(renewCredentialContract, { host, publicKey }),
  };
}
