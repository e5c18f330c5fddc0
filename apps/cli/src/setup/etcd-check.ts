// The check of `skein init --store`: the etcd accepts this machine with the settings of store.env, and holds no other cluster.

import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseEtcdAddress } from '@skein/basics';
import { keys, SkeinError } from '@skein/contracts';
import { configFolder } from '@skein/install';
import { readText, settingsIn } from '@skein/machine';
import { etcdAccess, EtcdStore } from '@skein/store-etcd';
import { accessIn } from '../client/store-access';
import { connectionFault, listenerAt } from '../machine/gateway-contact';
import { checkFailed } from '../machine/machine-checks';

export async function checkEtcd(address: string): Promise<void> {
  const { members } = parseEtcdAddress(address);
  const faults = await Promise.all(members.map((member) => connectionFault(listenerAt(member))));
  if (!faults.includes(undefined)) {
    const tried = members.map((member, at) => `${member} (${faults[at]})`).join(', ');
    throw checkFailed(`Cannot reach etcd at ${tried}`, 'Check --store, and the firewalls.');
  }
  const store = new EtcdStore(etcdAccess(address, accessIn(storeSettings())));
  // Between two attempts, nothing else keeps the process running.
  const awake = setInterval(() => undefined, 60_000);
  const { kvs } = await store
    .range({ key: keys.hosts, prefix: true, limit: 1 })
    .catch((thrown: unknown) => {
      const hint = `Put its certificates or password into ${configFolder}/store.env first.`;
      throw checkFailed(`Cannot read from etcd: ${SkeinError.from(thrown).message}`, hint);
    })
    .finally(() => {
      clearInterval(awake);
      return store.close();
    });
  if (kvs.length === 0) return;
  throw checkFailed(
    `${address} already holds the state of a cluster`,
    "Add this machine to it with 'skein join TOKEN', or give the new one a prefix: etcd://HOST:2379/PREFIX",
  );
}

/** As for the services, a file name without a folder is in /etc/skein. */
function storeSettings(): Record<string, string> {
  const path = join(configFolder, 'store.env');
  const settings = Object.entries(existsSync(path) ? settingsIn(readText(path)) : {});
  return Object.fromEntries(
    settings.map(([name, value]) => [
      name,
      /_(CA|CERT|KEY|FILE)$/.test(name) && value !== '' ? resolve(configFolder, value) : value,
    ]),
  );
}
