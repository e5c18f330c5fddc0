// Tells whether an operator has added something to a network of Compose, which its next `up` would not bring back (P13). Pure.

import type { EntryState } from '../state/entries';

/** `version`: of the network's key in the store. Skein itself changes the record only to finish an operator's change. */
export function hasAdditions(state: EntryState, networkId: string, version: number): boolean {
  if (version > 1 || (state.policyOf(networkId)?.rules.length ?? 0) > 0) return true;
  if (state.recordsOf(networkId).size + state.devicesOf(networkId).size > 0) return true;
  return [...state.servicesOf(networkId).values()].some(
    ({ record, published }) =>
      (record !== undefined && record.isImplied !== true) ||
      published?.ports.some(({ fromLabel }) => !fromLabel),
  );
}
