// Starts `skein upkeep` while the address of a worker is gone. The upkeep decides whether it has a new one, and restarts the agent.

import type { ManagerFolder } from './manager-folder';

/** Leaves most of a minute for the upkeep and the restart. */
const lookEveryMs = 15_000;

export interface AddressWatchOptions {
  readonly hostId: string;
  readonly folder: Pick<ManagerFolder, 'list' | 'startUpkeep'>;
  readonly isAddressGone: () => boolean;
  readonly save: (write: () => void) => void;
  readonly after: (delayMs: number, work: () => void) => void;
}

/** Looks at once, since an agent that starts without its address ends soon. */
export function watchAddress(options: AddressWatchOptions): void {
  const { hostId, folder, isAddressGone, save, after } = options;
  // A host without a list was set up by hand, and a manager can't move.
  if (isAddressGone() && folder.list?.managers.every(({ id }) => id !== hostId) === true)
    save(() => folder.startUpkeep());
  after(lookEveryMs, () => watchAddress(options));
}
