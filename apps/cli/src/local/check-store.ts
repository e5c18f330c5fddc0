// `up` tries an external etcd before it starts anything. Services would wait for it, and only their logs would say why.

import { SkeinError } from '@skein/errors';
import { etcdAccess, EtcdStore } from '@skein/store-etcd';
import { accessIn } from '../client/store-access';

/** Long enough for an etcd that was started at the same time. */
const timeoutMs = 10_000;

/** Reads one key with the files, user and password of the `SKEIN_STORE_…` settings. */
export async function checkStore(
  address: string,
  settings: Readonly<Record<string, string>>,
): Promise<void> {
  const store = new EtcdStore({ ...etcdAccess(address, accessIn(settings)), timeoutMs });
  try {
    await store.get('/skein/');
  } catch (thrown) {
    const { code, message } = SkeinError.from(thrown);
    const hint = 'Check --store and the SKEIN_STORE_… settings; see docs/guides/etcd.md.';
    throw new SkeinError(code, `Cannot use ${address}: ${message}`, { field: 'store', hint });
  } finally {
    await store.close();
  }
}
