// The rootless Podman of the users that root has admitted. Its code is in libs/host/runtimes.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Agent } from '@skein/agent';
import { admissionsName, admissionsSocketName } from '@skein/machine';
import { loadLibc, UserSandboxes } from '@skein/netlink';
import { NameserversFile, type NameFeed } from '@skein/resolver';
import { RootlessPlugin, type RuntimeAnswers } from '@skein/runtimes';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import { RegularCheck } from '../regular-check';
import { serve } from '../status/local-sockets';

export function rootlessPart(
  config: HostAgentConfig,
  { endpoints, state }: Agent,
  names: NameFeed,
): HostPart & RuntimeAnswers {
  const { hostId, stateDir, rootlessDir: folder } = config;
  const { mailbox, time, logger } = state;
  if (folder === undefined) return { down: [] };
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
    if (endpoints.cluster.isConnected) plugin.event({ kind: 'connected' });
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

  const retry = async (): Promise<void> => {
    if (plugin && plugin.admissions === undefined) await tryLoad();
  };
  const check = new RegularCheck('read the rootless users', retry, logger);

  return {
    get down() {
      return plugin?.down ?? [];
    },
    start: async () => {
      await tryLoad();
      check.start();
      closeSocket = await serve(join(stateDir, admissionsSocketName), logger, async (socket) =>
        socket.end(await follow().catch(String)),
      );
    },
    stop: () => {
      check.stop();
      closeSocket?.();
      plugin?.stop();
    },
    event: (event) => plugin?.event(event),
    shareChanged: (changes) => plugin?.shareChanged(changes),
    registration: () =>
      plugin?.admissions?.length ? { rootlessUsers: [...plugin.admissions] } : {},
    problems: () => plugin?.problems() ?? [],
  };
}
