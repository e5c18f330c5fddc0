// Tells the cluster that this host leaves. A worker has no token for the gateway, so it asks over NATS with the key of its agent.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { hostInboxPrefix, inboxPrefixOf, publicKeyOf } from '@skein/authority';
import { leaveHostContract, renewCredentialContract, SkeinError } from '@skein/contracts';
import { authorityPath, isRemoteWorker, natsUrlsOf, relayAccessOf } from '@skein/install';
import { stateDir, type HostSetup } from '@skein/install';
import { readOwnFile, readValue } from '@skein/machine';
import { Messenger, parseCredentials } from '@skein/messaging';
import { ManagerPorts } from '@skein/tcp-relay';

const timeoutMs = 5_000;

export const bootId = (): string => readOwnFile('/proc/sys/kernel/random/boot_id').trim();

async function serversOf(setup: HostSetup): Promise<string[]> {
  const { host } = setup;
  if (!isRemoteWorker(host)) return natsUrlsOf(host).split(',');
  const ports = new ManagerPorts('nats', relayAccessOf(setup));
  return Promise.all(host.managers.map((manager) => ports.placeOf(manager, host.ports.nats)));
}

/** Does nothing if the cluster does not know this host. Throws `host_in_use` while it has endpoints, and `host_conflict` on a clone. */
export async function tellCluster(setup: HostSetup, dryRun: boolean): Promise<void> {
  const { host, access } = setup;
  const keyPath = join(stateDir, 'host.nk');
  if (!existsSync(keyPath)) return;
  const seed = new TextEncoder().encode(readValue(keyPath));
  const server = {
    servers: await serversOf(setup),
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
