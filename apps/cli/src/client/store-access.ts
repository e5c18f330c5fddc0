// The settings for an external etcd, read from the environment of a command.

import type { EtcdAccess } from '@skein/store-etcd';
import { plainValue } from '@skein/basics';

export function accessIn(environment: NodeJS.ProcessEnv): EtcdAccess {
  const given = (name: string): string => environment[`SKEIN_STORE_${name}`] ?? '';
  const of = (name: string): string | undefined => plainValue(given(name)) || undefined;
  return {
    storeCa: of('CA'),
    storeCert: of('CERT'),
    storeKey: of('KEY'),
    storeUser: of('USER'),
    storePassword: given('PASSWORD').replace(/[\r\n]+$/, '') || undefined,
    storePasswordFile: of('PASSWORD_FILE'),
  };
}
