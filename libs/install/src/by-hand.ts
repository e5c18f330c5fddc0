// Describes a host that was set up with `skein authority create` or `skein agent install`, so that it can be adopted. `root` is another
// root folder, for tests.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { SkeinError } from '@skein/errors';
import { readText } from '@skein/machine';
import { clusterIdOf } from './cluster-keys';
import { configFolder, defaultPorts, type HostDescription, type Manager } from './host-description';
import type { HostSetup } from './host-files';
import { settingsIn, type Settings } from './settings';

const pathOf = (root: string, name: string): string => join(root, configFolder, name);
const settingsOf = (root: string, name: string): Settings =>
  existsSync(pathOf(root, name)) ? settingsIn(readText(pathOf(root, name))) : {};

const unfit = (reason: string): SkeinError =>
  new SkeinError('invalid_request', `This host cannot be adopted: ${reason}`, {
    hint: 'Nothing was changed here, and the cluster keeps working as it is.',
  });

/** As this manager's settings name them. Empty on a worker. */
export function managersByHand(root = '/'): Manager[] {
  const ids = settingsOf(root, 'consensus.env')['SKEIN_VOTERS']?.split(',') ?? [];
  const urls = settingsOf(root, 'common.env')['SKEIN_NATS_URL']?.split(',') ?? [];
  return ids.map((id, at) => {
    const [, address] = /^nats:\/\/\[?([\d.]+|[\da-f:]+)\]?:4222$/i.exec(urls[at] ?? '') ?? [];
    if (address !== undefined && urls.length === ids.length) return { id, address };
    throw unfit(
      'SKEIN_NATS_URL in common.env must have the address of each of SKEIN_VOTERS, with port 4222',
    );
  });
}

/** Without a manager's secrets. Undefined if no agent with TLS is installed. Throws if adopting it would lose a setting. */
export function setupByHand(list: readonly Manager[], root = '/'): HostSetup | undefined {
  const agent = settingsOf(root, 'agent.env');
  const { SKEIN_HOST_ID: hostId, SKEIN_VTEP: address, SKEIN_HOST_NAME: name } = agent;
  if (hostId === undefined || address === undefined || !existsSync(pathOf(root, 'ca.pem')))
    return undefined;
  if (name !== hostId) throw unfit('SKEIN_HOST_NAME differs from SKEIN_HOST_ID');
  const ofManager = [
    'nats.conf',
    'consensus.creds',
    'ipam.creds',
    'registry.creds',
    'gateway.creds',
  ];
  const isManager = ofManager.some((file) => existsSync(pathOf(root, file)));
  if (isManager) demandUsualManager(root, { id: hostId, address }, list);
  const ca = readText(pathOf(root, 'ca.pem'));
  const host: HostDescription = {
    format: 1,
    hostId,
    address,
    role: isManager ? 'manager' : 'worker',
    clusterId: clusterIdOf(ca),
    managers: list.map((each) => ({ id: each.id, address: each.address })),
    ports: {
      ...defaultPorts,
      gossip: Number(agent['SKEIN_GOSSIP_PORT'] ?? defaultPorts.gossip),
      vxlan: Number(agent['SKEIN_VXLAN_PORT'] ?? defaultPorts.vxlan),
    },
    store: settingsOf(root, 'store.env')['SKEIN_STORE'],
    ...(isManager ? { voters: list.map(({ id }) => id) } : {}),
  };
  const gossipKeys = agent['SKEIN_GOSSIP_KEYS']?.split(',') ?? [];
  const joinCredentials = readText(pathOf(root, 'join.creds'));
  return { host, access: { ca, joinCredentials, gossipKeys } };
}

function demandUsualManager(root: string, own: Manager, list: readonly Manager[]): void {
  const replica = settingsOf(root, 'consensus.env')['SKEIN_REPLICA_ID'] ?? own.id;
  const isListed = list.some(({ id, address }) => id === own.id && address === own.address);
  if (!isListed || replica !== own.id || !existsSync(pathOf(root, 'nats.conf'))) {
    throw unfit("it was not set up with 'skein authority create --manager'");
  }
  const gateway = settingsOf(root, 'gateway.env');
  const replaced = ['SKEIN_TLS_CERT', 'SKEIN_HTTP_PORT'].find(
    (name) => gateway[name] !== undefined,
  );
  if (replaced !== undefined)
    throw unfit(`${replaced} in gateway.env would be replaced; remove it first`);
  if ((JSON.parse(gateway['SKEIN_TOKENS'] ?? '[]') as unknown[]).length > 1) {
    throw unfit(
      "gateway.env has further tokens; replace each with one of 'skein token create NAME --role ROLE', and delete it from SKEIN_TOKENS",
    );
  }
}
