// The external store of a local cluster: three members of etcd that it starts itself, or an etcd outside. The cluster has its own
// network, so connections to members outside are forwarded through Unix sockets. The services still use the members' own addresses,
// because certificates contain them.

import { isIPv4, isIPv6 } from 'node:net';
import { join } from 'node:path';
import { parseEtcdAddress } from '@skein/basics';
import { etcdProcess, ownEtcd, placesOf, underlayAddress, type LocalLayout } from './layout';

type StoreLayout = Pick<
  LocalLayout,
  'apart' | 'clusterId' | 'managers' | 'replicas' | 'store' | 'storeSettings'
>;

/** Where a member of the cluster's own etcd answers clients. Other members reach it on the next port. */
export function memberAddress(
  layout: StoreLayout,
  id: string,
): { readonly host: string; readonly port: number } {
  const place = placesOf(layout).find(({ process }) => process === etcdProcess(id));
  return { host: place?.address ?? underlayAddress, port: 2379 + 2 * layout.managers.indexOf(id) };
}

/** The `SKEIN_STORE…` settings of the services. */
export function storeEnv(layout: StoreLayout): Record<string, string> {
  const { store, storeSettings, managers } = layout;
  if (store === undefined) return {};
  if (store !== ownEtcd) return { ...storeSettings, SKEIN_STORE: store };
  const members = managers.map((id) => memberAddress(layout, id));
  return { SKEIN_STORE: `etcd://${members.map(({ host, port }) => `${host}:${port}`).join(',')}` };
}

export interface EtcdMember {
  readonly name: string;
  /** `host:port` for clients, and for the other members. */
  readonly client: string;
  readonly peer: string;
}

/** The flags that make an etcd this member of a cluster. */
export function etcdMemberFlags(
  { name, client, peer }: EtcdMember,
  members: readonly EtcdMember[],
  dataDir: string,
): string[] {
  const peers = members.map((member) => `${member.name}=http://${member.peer}`);
  return [
    ...['--name', name],
    ...['--data-dir', join(dataDir, name)],
    ...['--listen-client-urls', `http://${client}`],
    ...['--advertise-client-urls', `http://${client}`],
    ...['--listen-peer-urls', `http://${peer}`],
    ...['--initial-advertise-peer-urls', `http://${peer}`],
    ...['--initial-cluster', peers.join(',')],
  ];
}

export function etcdCommand(
  layout: StoreLayout,
  { id, dataDir, program }: { id: string; dataDir: string; program: string },
): string[] {
  const memberOf = (name: string): EtcdMember => {
    const { host, port } = memberAddress(layout, name);
    return { name, client: `${host}:${port}`, peer: `${host}:${port + 1}` };
  };
  return [
    program,
    ...etcdMemberFlags(memberOf(id), layout.managers.map(memberOf), dataDir),
    ...['--initial-cluster-token', layout.clusterId],
    // All members are on this machine.
    ...['--heartbeat-interval', '50'],
    ...['--election-timeout', '500'],
    ...['--auto-compaction-retention', '1h'],
  ];
}

export interface OutsideMember {
  /** As the services name it. */
  readonly host: string;
  readonly port: number;
  /** Its address inside of the cluster. */
  readonly address: string;
  readonly socket: string;
}

/** Members that are reached through a socket in the data folder. */
export function outsideMembers({ store }: StoreLayout, dataDir: string): OutsideMember[] {
  if (store === undefined || store === ownEtcd) return [];
  return parseEtcdAddress(store).members.map((member, index) => {
    const colon = member.lastIndexOf(':');
    const host = member.slice(0, colon).replace(/^\[|\]$/g, '');
    const isAddress = isIPv4(host) || isIPv6(host);
    return {
      host,
      port: Number(member.slice(colon + 1)),
      address: isAddress ? host : host === 'localhost' ? '127.0.0.1' : `127.0.1.${index + 1}`,
      socket: join(dataDir, `store-${index + 1}.sock`),
    };
  });
}
