// Hands `skein upkeep` the changes of this host's role and address. Only a host with a folder for
// its identity has an upkeep.

import type { HostState } from '@skein/agent';
import { report } from '@skein/problems';
import type { UnsavedFiles } from '../files/unsaved-files';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import type { RemoteManagers } from './remote-managers';
import { tunnelCheck } from '../underlay/underlay';
import { lookAtAddress, watchAddress, type AddressWatchOptions } from './address-watch';
import { ManagerFolder } from './manager-folder';
import { ManagerFollower } from './manager-follower';

export function upkeepPart(
  { identityDir, vtep }: HostAgentConfig,
  { hostId, time, logger }: HostState,
  unsaved: UnsavedFiles,
  remote: RemoteManagers | undefined,
): HostPart {
  if (identityDir === undefined) return {};
  const folder = new ManagerFolder(identityDir);
  const addressFaults = tunnelCheck(vtep);
  let follower: ManagerFollower | undefined;
  const watch: AddressWatchOptions = {
    hostId,
    folder,
    isAddressGone: () => addressFaults().length > 0,
    save: (write) => unsaved.save('the request for an upkeep', write),
    after: (delayMs, work) => void setTimeout(work, delayMs).unref(),
  };
  return {
    start: () => watchAddress(watch),
    problems: () => {
      const error = folder.copyFault;
      return error ? [report('task_failing', { task: 'fetch a copy of the backup', error })] : [];
    },
    natsConnected: (connected) => {
      const messenger = remote?.withOwnServers(connected) ?? connected;
      follower = new ManagerFollower({ hostId, vtep, folder, messenger, unsaved, time, logger });
    },
    event: (event) => {
      // A lost connection is the first sign of a lost address.
      if (event.kind === 'natsChanged') lookAtAddress(watch);
      if (event.kind === 'managersListed') void follower?.answered(event.areNew);
      if (event.kind === 'dismissed')
        unsaved.save('the list of managers', () => folder.resign(hostId));
    },
  };
}
