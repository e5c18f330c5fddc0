// Why a replica of the registry can't record history. Everything else goes on meanwhile, so only a report shows it.

import { statfsSync } from 'node:fs';

/** Below this, the next write of a few revisions may fail. */
const minFreeBytes = 1_024 * 1_024;

/** `failure`: the error of the latest write. An idle registry writes nothing, so the disk is checked too. */
export function diskFault(dataDir: string, failure: string | undefined): string | undefined {
  try {
    const { bavail, bsize, blocks } = statfsSync(dataDir);
    // Some file systems report no size.
    if (blocks > 0 && bavail * bsize < minFreeBytes)
      return `the disk of ${dataDir} is full: free space on it`;
  } catch (thrown) {
    return `${dataDir} cannot be read: ${String(thrown)}`;
  }
  return failure && `writing to ${dataDir} fails: ${failure}`;
}
