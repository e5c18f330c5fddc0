// The folder of `skein authority create`: the files that an operator copies to the machines of a cluster.

import { join } from 'node:path';
import { createServerCertificate } from '@skein/authority';
import { replicaIdOf, servicesOfManager, targetName } from '@skein/contracts';
import { agentSettings } from './agent-files';
import { managerSecretsOf, type Keys } from './cluster-keys';
import { defaultPorts, natsUrlsOf, type Manager } from './host-description';
import { textOf } from './host-files';
import {
  gatewaySettings,
  joinTokenOf,
  managerFiles,
  registrySettings,
  sha256,
  type Files,
} from './manager-files';
import { settingsFile } from './settings';

export interface HandOut {
  readonly folder: string;
  readonly servers: readonly { readonly id: string; readonly names: readonly string[] }[];
  /** Each manager gets a folder with all its files. */
  readonly managers: readonly Manager[];
  readonly joinToken: boolean;
  readonly nowMs: number;
}

/** Number of hosts in a month. Larger than a Compose project or a row in a data centre. */
const joinTokenUses = 1_000;

/** File contents by name. Files of a manager are in a folder named after its id. */
export async function authorityFiles(
  keys: Keys,
  handOut: HandOut,
): Promise<Record<string, string>> {
  const { servers, managers, nowMs } = handOut;
  const secrets = await managerSecretsOf(keys, keys.certificates);
  const common = settingsFiles(keys, handOut);
  const files: Record<string, string> = {
    ...secrets.signed,
    'hosts.nk': `${keys.hosts}\n`,
    ...common,
  };
  const certify = async (id: string, names: readonly string[]) => {
    const made = await createServerCertificate(keys.certificates, { names, nowMs });
    files['ca.pem'] = keys.certificates.certificate;
    files[`${id}.pem`] = made.certificate;
    files[`${id}.key`] = made.key;
    return made;
  };
  for (const { id, names } of servers) await certify(id, names);
  const voters = managers.map(({ id }) => id);
  const targets = voters.flatMap(servicesOfManager).map(targetName).join(',');
  for (const { id: hostId, address } of managers) {
    const place = { hostId, address, managers: [...managers], voters, ports: defaultPorts };
    const choices = { hostId, vtep: address, natsUrls: natsUrlsOf(place) };
    const usual = managerFiles(place, secrets, await certify(hostId, [hostId, address]));
    const own: Files = {
      ...usual,
      'gateway.env': { ...usual['gateway.env'], SKEIN_METRICS_TARGETS: targets },
      'ca.pem': keys.certificates.certificate,
      'join.creds': secrets.signed['join.creds'] ?? '',
      'registry.env': `${common['registry.env']}SKEIN_REPLICA_ID=${replicaIdOf('registry', hostId)}\n`,
      'agent.env': {
        ...agentSettings({ ...choices, hasAuthority: true, hasDocker: true, labels: {} }),
        SKEIN_GOSSIP_KEYS: keys.gossipKey,
        SKEIN_JOIN_TOKEN: joinTokenOf(keys.joinToken.secret, hostId).text,
      },
    };
    for (const [name, content] of Object.entries(own)) files[join(hostId, name)] = textOf(content);
  }
  return files;
}

/** Settings of services and administrators. */
export function settingsFiles(
  keys: Keys,
  { folder, joinToken, managers }: Pick<HandOut, 'folder' | 'joinToken' | 'managers'>,
): Record<string, string> {
  const { id, secret } = keys.joinToken;
  const forAny = joinToken ? [{ id, digest: sha256(secret), uses: joinTokenUses }] : [];
  const voters = managers.map((manager) => manager.id);
  return {
    'registry.env': settingsFile({
      SKEIN_HOST_SIGNING_KEY: join(folder, 'hosts.nk'),
      ...registrySettings(keys, voters, forAny),
    }),
    'gateway.env': settingsFile(gatewaySettings(keys)),
    'client.env': settingsFile({ SKEIN_TOKEN: keys.adminToken }),
    'agent.env': settingsFile({
      SKEIN_GOSSIP_KEYS: keys.gossipKey,
      SKEIN_JOIN_TOKEN: joinToken ? `skein-join-${id}-${secret}` : undefined,
    }),
  };
}
