// The rootless Podman of the users that root has admitted. Its code is in libs/host/runtimes.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Agent } from '@skein/agent';
import { admissionsName, admissionsSocketName } from '@skein/machine';
import { loadLibc, UserSandboxes } from '@skein/netlink';
import { NameserversFile, type NameFeed } from '@skein/resolver';
import { RootlessPlugin } from '@skein/runtimes';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import { serve } from '../status/local-sockets';

export function rootlessPart(
  config: HostAgentConfig,
  { endpoints, state }: Agent,
  names: NameFeed,
): HostPart {
  const { hostId, stateDir, rootlessDir: folder } = config;
  const { mailbox, time, logger } = state;
  if (folder === undefined) return {};
  /** Undefined on a host that has never had a rootless user. */
  let plugin: RootlessPlugin | undefined;
  let closeSocket: (() => void) | undefined;

  const load = async (): Promise<void> => {
    const sandboxes = new UserSandboxes(await loadLibc(), config);
    if (plugin === undefined && !existsSync(join(stateDir, admissionsName))) return;
    const file = new NameserversFile(config.resolvConf);
    const searchDomains = (): readonly string[] => file.searchDomains();
    const ofHost = { hostId, stateDir, folder, searchDomains, time, logger };
    plugin ??= new RootlessPlugin({ ...ofHost, endpoints, names, sandboxes });
    if (endpoints.cluster.isConnected) plugin.connect();
    await plugin.load();
  };
  const tryLoad = (): Promise<void> =>
    load().catch((thrown: unknown) => {
      logger.failed('read the rootless users', { file: admissionsName, fault: String(thrown) });
    });
  const follow = async (): Promise<string> => {
    await load();
    mailbox.post({ kind: 'registrationChanged' });
    await plugin?.enforce();
    return 'done';
  };

  return {
    start: async () => {
      await tryLoad();
      closeSocket = await serve(join(stateDir, admissionsSocketName), logger, async (socket) =>
        socket.end(await follow().catch(String)),
      );
    },
    stop: () => {
      closeSocket?.();
      plugin?.stop();
    },
    check: async () => (plugin && plugin.admissions === undefined ? tryLoad() : undefined),
    connect: () => plugin?.connect(),
    restored: () => plugin?.sendAgain(),
    taken: (changes) => plugin?.shareChanged(changes),
    registration: () =>
      plugin?.admissions?.length ? { rootlessUsers: [...plugin.admissions] } : {},
    problems: () => plugin?.problems ?? [],
  };
}
