// What the readers of a use do with it: the registry with a report, and a host with an entry of
// another host's statement. Both may arrive late, twice or in any order.

import type { Stamp } from '@skein/share';
import { isSameStamp, isWritten, outranks } from './order';

/**
 * Decides on a report. `stored` is undefined if the store does not grant the addresses to the
 * sender. `claim` means that the sender gets them, unless another host has them (P1) or an operator
 * has detached this container.
 */
export function judgeReport(
  reported: { readonly stamp: Stamp; readonly isClaim: boolean },
  stored: Stamp | undefined,
): 'take' | 'ignore' | 'claim' | 'refuse' {
  if (stored === undefined) return reported.isClaim ? 'claim' : 'refuse';
  return outranks(reported.stamp, stored) ? 'take' : 'ignore';
}

/**
 * Decides on an entry about an address that the share grants to the sender. `told` is undefined if
 * the statement leaves the address out. `known` is the newest use that this host has.
 *
 * `object` means that the sender is told of the known stamp. It may have lost that version with its
 * disk, and then outbids it.
 */
export function judgeEntry(
  told: Stamp | undefined,
  known: { readonly stamp: Stamp; readonly isRunning: boolean },
): 'take' | 'ignore' | 'object' {
  if (told && (outranks(told, known.stamp) || isSameStamp(told, known.stamp))) return 'take';
  // Invariant (P4): a stop is an entry, never an omission.
  return told !== undefined || (known.isRunning && isWritten(known.stamp)) ? 'object' : 'ignore';
}
