// Tells the cluster that this host leaves. A worker has no token for the gateway, so it asks over NATS with the key of its agent.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { hostInboxPrefix, inboxPrefixOf, publicKeyOf } from '@skein/authority';
import { leaveHostContract, renewCredentialContract, SkeinError } from '@skein/contracts';
import { authorityPath, natsUrlsOf, stateDir, type HostSetup } from '@skein/install';
import { readValue } from '@skein/machine';
import { Messenger, parseCredentials } from '@skein/messaging';

const timeoutMs = 5_000;

/** Does nothing if the cluster does not know this host. Throws `host_in_use` while it has endpoints. */
export async function tellCluster({ host, access }: HostSetup, dryRun: boolean): Promise<void> {
  const keyPath = join(stateDir, 'host.nk');
  if (!existsSync(keyPath)) return;
  const seed = new TextEncoder().encode(readValue(keyPath));
  const server = {
    servers: natsUrlsOf(host).split(','),
    caFile: authorityPath,
    name: `leave-${host.hostId}`,
    timeoutMs,
  };
  const credentials = parseCredentials(access.joinCredentials);
  try {
    const { jwt } = await Messenger.requestOnce(
      { ...server, credentials, inboxPrefix: inboxPrefixOf('join') },
      renewCredentialContract,
      { host: host.hostId, publicKey: publicKeyOf(seed) },
    );
    await Messenger.requestOnce(
      {
        ...server,
        credentials: { jwt: () => jwt, seed },
        inboxPrefix: hostInboxPrefix(host.hostId),
      },
      leaveHostContract,
      { host: host.hostId, dryRun },
    );
  } catch (thrown) {
    if (SkeinError.from(thrown).code !== 'host_not_joined') throw thrown;
  }
}
