// Decides which hosts send everything through the tunnel because their own address is public.

import { keys, type HostRecord } from '@skein/contracts';
import { crossesInternet, type HostOptions } from '@skein/share';
import { parseValue, type Store } from '@skein/store-client';

/** A host behind NAT is in a site of its own in any case. */
export function isOnInternet(host: Pick<HostRecord, 'vtep' | 'publicAddress'>): boolean {
  return host.publicAddress === undefined && crossesInternet(host.vtep);
}

export async function isEncryptionRefused(store: Store): Promise<boolean> {
  const defaults = await store.get(keys.networkDefaults);
  return defaults !== undefined && parseValue<HostOptions>(defaults).encrypted === false;
}

/** Returns the field of a host that registers. */
export async function publicPathsOf(
  store: Store,
  host: Pick<HostRecord, 'vtep' | 'publicAddress'>,
  known: HostRecord | undefined,
): Promise<Pick<HostRecord, 'publicPaths'>> {
  if (!isOnInternet(host)) return {};
  if (known?.vtep === host.vtep && isOnInternet(known))
    return known.publicPaths ? { publicPaths: known.publicPaths } : {};
  return (await isEncryptionRefused(store)) ? {} : { publicPaths: 'encrypted' };
}
