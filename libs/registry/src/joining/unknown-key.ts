// The answer to a host whose key the cluster does not know. A manager that is told of its removal
// deletes its copy of the store, so the answer says that only where a record proves it. A key that
// is merely missing, as after a restore, proves nothing.

import { keys, managersRecordSchema, SkeinError } from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import type { Store } from '@skein/store-client';

export function notJoined(host: string): SkeinError {
  const message = `Host '${host}' has not joined with this key`;
  return new SkeinError('host_not_joined', message, { field: 'host', facts: { host } });
}

export async function unknownKeyRefusal(
  store: Store,
  { host, publicKey }: { readonly host: string; readonly publicKey: string },
  context: RequestContext,
): Promise<SkeinError> {
  const [tombstone, list] = await Promise.all([
    store.get(keys.removedHost(host), { context }),
    store.get(keys.managers, { context }),
  ]);
  const { managers = [], removed = [] } = list
    ? managersRecordSchema.parse(JSON.parse(list.value))
    : {};
  // A restored store can have the tombstone of the host that has restored it.
  const isListed = managers.some(
    (manager) => manager.id === host && (manager.publicKey ?? publicKey) === publicKey,
  );
  // The tombstone ends when another machine takes the id.
  const wasManager = removed.some((manager) => manager.publicKey === publicKey);
  if (isListed || (tombstone === undefined && !wasManager)) return notJoined(host);
  const message =
    `Host ${host} was removed from the cluster. To clean this machine, run 'skein leave' on it. ` +
    "To bring it back, restart it, and run 'skein join TOKEN' with a new token";
  // Agents try their join tokens only after this code.
  const facts = { host, isRemoved: true, wasManager };
  return new SkeinError('host_not_joined', message, { field: 'host', facts });
}
