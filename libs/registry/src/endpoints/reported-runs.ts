// Takes a host's report of the containers that it ran while the store did not hear of them (P8).
// The report passes through the store, from which each replica of the registry writes its history.

import {
  keys,
  SkeinError,
  type AddressRecord,
  type ParsedRequestOf,
  type reportRunsContract,
  type Run,
  type RunsRecord,
} from '@skein/contracts';
import { parseAddress, sortableAddress, withoutPrefix } from '@skein/ip';
import type { RequestContext } from '@skein/messaging';
import { parseValue, type Store } from '@skein/store-client';
import type { Fence } from '../ports';

export class ReportedRuns {
  constructor(private readonly options: { readonly store: Store; readonly fence: Fence }) {}

  /** Returns the runs that are refused. A host is believed only about its own addresses. */
  async take(
    { host, runs }: ParsedRequestOf<typeof reportRunsContract>,
    context: RequestContext,
  ): Promise<Run[]> {
    const { store, fence } = this.options;
    const wanted = [...new Set(runs.flatMap(keysOf))];
    const found = await Promise.all(wanted.map((key) => store.get(key, { context })));
    // The host may have just released an address. Its record still names the host while it rests.
    const own = found.flatMap((kv) =>
      kv && parseValue<AddressRecord>(kv).host === host ? kv.key : [],
    );
    const believed = runs.filter((run) => keysOf(run).every((key) => own.includes(key)));
    if (believed.length === 0) return runs;
    const record: RunsRecord = { host, runs: believed, request: context.requestId };
    const put = { type: 'put', key: keys.lastRuns, value: JSON.stringify(record) } as const;
    const { succeeded } = await store.txn({ compare: [fence()], success: [put] }, { context });
    if (!succeeded) throw new SkeinError('unavailable', 'Another registry has taken over');
    return runs.filter((run) => !believed.includes(run));
  }
}

function keysOf({ networkId, addresses }: Run): string[] {
  return addresses.map((text) => {
    const parsed = parseAddress(withoutPrefix(text));
    if (!parsed.ok) throw new SkeinError('invalid_request', parsed.message, { field: 'runs' });
    return keys.address(networkId, sortableAddress(parsed.value));
  });
}
