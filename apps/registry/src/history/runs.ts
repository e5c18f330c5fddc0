// The runs that hosts have reported late, and how they correct the holdings of an address. They
// have a table of their own, so it does not matter whether a run or its endpoint arrives first.

import {
  keys,
  runsRecordSchema,
  type Holding,
  type RevisionEvents,
  type Run,
} from '@skein/contracts';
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

/** `holdings` and the result are ordered latest first. A run changes no holding of another host. */
export function withRuns(holdings: readonly Holding[], runs: readonly StoredRun[]): Holding[] {
  const all = holdings.map((holding) => ({ ...holding }));
  for (const { sortable: _, revision, since, until, ...run } of runs) {
    const isSame = ({ endpointId, host, networkId }: Holding): boolean =>
      endpointId === run.endpointId && host === run.host && networkId === run.networkId;
    if (since !== null && until !== null && !all.some(isSame))
      all.push({ ...run, kind: 'endpoint', since: Number(since), sinceRevision: revision });
    const first = all.findLast(isSame);
    const last = all.find(isSame);
    if (first && since !== null) first.since = Math.min(first.since, Number(since));
    if (last && until !== null) {
      // The host's clock may be behind that of the store.
      last.until = Math.max(last.since, Math.min(last.until ?? Infinity, Number(until)));
      last.untilRevision ??= revision;
    }
  }
  return runs.length === 0 ? all : all.sort((one, other) => other.since - one.since);
}
