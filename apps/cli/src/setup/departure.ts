// Tells the cluster that this host leaves. A worker has no token for the gateway, so it asks over NATS with the key of its agent.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { hostInboxPrefix, inboxPrefixOf, publicKeyOf } from '@skein/authority';
import { leaveHostContract, renewCredentialContract, SkeinError } from '@skein/contracts';
import { authorityPath, natsUrlsOf, stateDir, type HostSetup } from '@skein/install';
import { readOwnFile, readValue } from '@skein/machine';
import { Messenger, parseCredentials } from '@skein/messaging';

const timeoutMs = 5_000;

export const bootId = (): string => readOwnFile('/proc/sys/kernel/random/boot_id').trim();

/** Does nothing if the cluster does not know this host. Throws `host_in_use` while it has endpoints, and `host_conflict` on a clone. */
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
    const inboxPrefix = hostInboxPrefix(host.hostId);
    const own = { ...server, credentials: { jwt: () => jwt, seed }, inboxPrefix };
    const request = { host: host.hostId, dryRun, bootId: bootId() };
    await Messenger.requestOnce(own, leaveHostContract, request);
  } catch (thrown) {
    if (SkeinError.from(thrown).code !== 'host_not_joined') throw thrown;
  }
}
