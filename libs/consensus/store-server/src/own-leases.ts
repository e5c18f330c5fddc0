// Protects the leases that Skein itself uses: for the active replica, join tokens and idempotency records. Users can
// see them, but can't renew or revoke them or attach their own keys.

import { isOwnLeaseName, SkeinError, stateRoot } from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import type { Operation, Store } from '@skein/store';

type LeaseStore = Pick<Store, 'lease' | 'hasOwnKeys'>;

/** A lease is Skein's if its keys are. Without keys, its name decides. */
export function isOwnLease(store: LeaseStore, lease: string): boolean {
  const keys = store.lease(lease)?.keys ?? 0;
  return keys === 0 ? isOwnLeaseName(lease) : store.hasOwnKeys(lease);
}

/** The owner shown in lists. */
export function ownerOf(store: LeaseStore, lease: string): { readonly owner?: 'skein' } {
  return isOwnLease(store, lease) ? { owner: 'skein' } : {};
}

/** Throws `forbidden` if a user grants, renews or revokes one of Skein's own leases. */
export function demandUsersLease(
  store: LeaseStore,
  lease: string | undefined,
  { forUser }: RequestContext,
): void {
  if (forUser === true && lease !== undefined && isOwnLease(store, lease)) throw ownLease(lease);
}

/** Throws `forbidden` if a user attaches a key of their own to one of Skein's own leases. */
export function demandUsersLeases(
  store: LeaseStore,
  operations: readonly Operation[],
  context: RequestContext,
): void {
  if (context.forUser !== true) return;
  for (const operation of operations) {
    if (operation.type === 'txn') {
      demandUsersLeases(store, [...operation.success, ...operation.failure], context);
    } else if (operation.type === 'put' && !operation.key.startsWith(stateRoot)) {
      demandUsersLease(store, operation.lease, context);
    }
  }
}

function ownLease(lease: string): SkeinError {
  const message = `Lease '${lease}' is internal: only Skein can renew or revoke it or attach keys to it`;
  return new SkeinError('forbidden', message, { field: 'lease', facts: { lease, owner: 'skein' } });
}
