// Turns the runs that a host has reported into rows. The history's thread does not load this file,
// since the schemas would cost it memory.

import { keys, runsRecordSchema, type RevisionEvents, type Run } from '@skein/contracts';
import { address, formatAddress, sortableAddress, withoutPrefix } from '@skein/ip';
import type { Run as StoredRun } from './generated/client';

export type RunRow = Omit<StoredRun, 'network' | 'since' | 'until'> & Pick<Run, 'since' | 'until'>;

/** Returns one row for each address of each run that this revision reports. */
export function runsOf({ revision, events }: RevisionEvents): RunRow[] {
  const event = events.find(({ kv }) => kv.key === keys.lastRuns);
  if (event === undefined) return [];
  try {
    const { runs, ...report } = runsRecordSchema.parse(JSON.parse(event.kv.value));
    return runs.flatMap(({ addresses, name: endpointName = null, ...run }) =>
      addresses.map((text) => {
        const parsed = address(withoutPrefix(text));
        const place = { address: formatAddress(parsed), sortable: sortableAddress(parsed) };
        return { ...report, ...run, ...place, endpointName, revision };
      }),
    );
  } catch {
    // The key was deleted, or its value is invalid.
    return [];
  }
}
