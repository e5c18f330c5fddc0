// The runs that hosts have reported late, and how they correct the holdings of an address. They
// have a table of their own, so it does not matter whether a run or its endpoint arrives first.

import type { Holding } from '@skein/contracts';
import type { Run as StoredRun } from './generated/client';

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
