// The address and settings of an external etcd, as users give them, as options of a connection.

import { readCertificates, readKeyPair, readPassword } from '@skein/machine';
import { parseEtcdAddress } from '@skein/basics';
import type { EtcdConnectionOptions } from './connection';

/** The settings `SKEIN_STORE_…`. Files are named by their path. */
export interface EtcdAccess {
  readonly storeCa?: string | undefined;
  readonly storeCert?: string | undefined;
  readonly storeKey?: string | undefined;
  readonly storeUser?: string | undefined;
  readonly storePassword?: string | undefined;
  readonly storePasswordFile?: string | undefined;
}

export function etcdAccess(
  address: string,
  access: EtcdAccess,
): EtcdConnectionOptions & { readonly prefix: string } {
  const { storeCa, storeCert, storeKey, storeUser, storePassword, storePasswordFile } = access;
  const { members, isSecure, prefix } = parseEtcdAddress(address);
  const ca = storeCa === undefined ? undefined : readCertificates(storeCa, 'SKEIN_STORE_CA');
  const pair = readKeyPair([storeCert, 'SKEIN_STORE_CERT'], [storeKey, 'SKEIN_STORE_KEY']);
  const bytesOf = (text: string | undefined) =>
    text === undefined ? undefined : Buffer.from(text);
  const tls = { ca: bytesOf(ca), cert: bytesOf(pair?.cert), key: bytesOf(pair?.key) };
  const password =
    storePasswordFile === undefined
      ? storePassword
      : readPassword(storePasswordFile, 'SKEIN_STORE_PASSWORD_FILE');
  return {
    members,
    prefix,
    tls: isSecure ? tls : undefined,
    user: storeUser === undefined ? undefined : { name: storeUser, password: password ?? '' },
  };
}
