// Creates the agent's NATS identity from its settings. Without SKEIN_IDENTITY_DIR, the agent uses the credential from its environment,
// like any other service.

import type { Agent } from '@skein/agent';
import { hostInboxPrefix } from '@skein/authority';
import type { Logger, Messenger } from '@skein/messaging';
import { credentialsOf, type CommonConfiguration, type Identity } from '@skein/service-boot';
import { systemTime } from '@skein/machine';
import type { UnsavedFiles } from '../files/unsaved-files';
import type { HostAgentConfig } from '../host-agent.config';
import type { RemoteManagers } from '../upkeep/remote-managers';
import { knownServers, ManagerFolder } from '../upkeep/manager-folder';
import { HostIdentity } from './host-identity';
import { IdentityFolder } from './identity-folder';
import { joinClient } from './join-client';

interface Prepared {
  readonly unsaved: UnsavedFiles;
  readonly agent: Agent;
  readonly remote: RemoteManagers | undefined;
  readonly started: Promise<void>;
}

/** Resolves when there is a credential to connect with. */
export async function identify(
  config: HostAgentConfig,
  common: CommonConfiguration,
  logger: Logger,
  { unsaved, agent, remote, started }: Prepared,
): Promise<Identity | undefined> {
  const { hostId, identityDir, joinToken } = config;
  const credentials = credentialsOf(common);
  if (identityDir === undefined || credentials === undefined) return undefined;
  const saved = IdentityFolder.open(identityDir, unsaved);
  const { publicKey, seed } = saved;
  const managers = new ManagerFolder(identityDir);
  const known = knownServers(managers, config, common.natsUrl);
  const first = (await remote?.localServers(known)) ?? known;
  let connected: Messenger | undefined;
  const servers = (): string[] => connected?.servers.all ?? first;
  const client = joinClient({
    servers,
    caFile: common.natsCa,
    credentials,
    host: hostId,
    publicKey,
  });
  const identity = new HostIdentity({
    client,
    saved,
    joinToken,
    // Both delete all namespaces, and so would delete the one in which the start tries the kernel.
    onUnknown: (refusal) => void started.then(() => agent.disown(refusal)),
    onRemoved: (refusal) => void started.then(() => agent.heartbeats.dismiss(refusal)),
    time: systemTime,
    logger,
  });
  // Between two attempts, nothing else keeps the process running.
  const awake = setInterval(() => undefined, 60_000);
  await identity.obtain().finally(() => clearInterval(awake));
  return {
    credentials: { jwt: identity.jwt, seed },
    inboxPrefix: hostInboxPrefix(hostId),
    servers: first,
    attend: (messenger) => {
      connected = messenger;
      return identity.keepRenewing(() => void messenger.reconnect());
    },
  };
}
