// The rows that some revisions of the store add to the history.

import type { HistoryEvent } from '@skein/contracts';
import type { Closed, HoldingKey, Moment, Opened } from './address-ledger';
import type { RunRow } from './run-rows';

export interface HistoryBatch {
  /** Last revision that the batch covers. */
  readonly through: number;
  readonly opened: readonly (Opened & { readonly network: string })[];
  readonly closed: readonly Closed[];
  /** Names of endpoints whose addresses were stored before the name was known. */
  readonly named: readonly Named[];
  readonly runs?: readonly (RunRow & { readonly network: string })[];
  readonly events: readonly HistoryEvent[];
  /** True if the holdings were compared with all addresses in the store. */
  readonly isComplete?: boolean;
}

export interface Named extends Omit<HoldingKey, 'sinceRevision'> {
  readonly endpointId: string;
  readonly name: string;
}

export const gapType = 'history.gap';

/** The event which says that the history lacks the revisions from `from` to `end`. The holders at `end` are known. */
export function gapEvent(from: number, { revision, at }: Moment): HistoryEvent {
  const body = { from, through: revision };
  return { revision, position: 0, at, type: gapType, subject: 'history', body };
}
