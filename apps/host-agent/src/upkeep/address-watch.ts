// Starts `skein upkeep` while the address of this host is gone. The upkeep decides whether it has a new one, and restarts the agent.

import { isIP } from 'node:net';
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
  lookAtAddress(options);
  options.after(lookEveryMs, () => watchAddress(options));
}

export function lookAtAddress({ hostId, folder, isAddressGone, save }: AddressWatchOptions): void {
  // A host without a list was set up by hand. A manager follows an address only if it has a DNS name.
  const mayFollow = (): boolean =>
    folder.list?.managers.every(({ id, address }) => id !== hostId || isIP(address) === 0) === true;
  if (isAddressGone() && mayFollow()) save(() => folder.startUpkeep());
}
