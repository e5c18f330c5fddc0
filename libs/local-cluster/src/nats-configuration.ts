// Writes the configuration of the cluster's NATS server and a credentials file per user, signed with the layout's
// keys. libs/messages/authority defines the permissions.

import { join } from 'node:path';
import {
  hostSigningOf,
  serverConfiguration,
  userCredentials,
  userNames,
  type UserName,
} from '@skein/authority';
import { replaceFile } from '@skein/machine';
import type { LocalLayout } from './layout';
import { ensurePrivateFolder } from './private-files';

const keysDir = (dataDir: string): string => join(dataDir, 'keys');

export const credentialsFile = (dataDir: string, user: UserName): string =>
  join(keysDir(dataDir), `${user}.creds`);
/** Seed of the key that signs hosts. */
export const hostSigningKeyFile = (dataDir: string): string => join(keysDir(dataDir), 'hosts.nk');
export const natsConfigurationFile = (dataDir: string): string => join(dataDir, 'nats.conf');

/** Writes all files, readable only by their owner. */
export async function writeNatsFiles(
  layout: LocalLayout,
  dataDir: string,
  port: number,
): Promise<void> {
  const { authority, clusterId } = layout;
  ensurePrivateFolder(keysDir(dataDir));
  for (const user of userNames) {
    replaceFile(credentialsFile(dataDir, user), await userCredentials(authority, user));
  }
  replaceFile(hostSigningKeyFile(dataDir), `${hostSigningOf(authority, 0).seed}\n`);
  const lines = [
    `server_name: ${clusterId}`,
    `listen: "0.0.0.0:${port}"`,
    'write_deadline: "5s"',
    await serverConfiguration(authority),
  ];
  replaceFile(natsConfigurationFile(dataDir), lines.join('\n'));
}
