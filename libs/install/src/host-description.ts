// /etc/skein/host.json: what this machine is in its cluster. It exists if `skein init` or `skein join` has set the machine up.

import { isIPv6 } from 'node:net';
import { clusterPortsSchema, idSchema, managerAddressSchema } from '@skein/contracts';
import * as z from 'zod';

export const configFolder = '/etc/skein';
export const descriptionName = 'host.json';

export const hostDescriptionSchema = z.object({
  format: z.literal(1),
  hostId: idSchema,
  /** Address on the underlay network. */
  address: z.string(),
  role: z.enum(['manager', 'worker']),
  clusterId: z.string(),
  managers: z.array(managerAddressSchema).min(1),
  /** `gossip` is this host's own choice. The others are the same in the whole cluster. */
  ports: clusterPortsSchema,
  /** Address of an external etcd, which replaces consensus. */
  store: z.string().optional(),
  /** The managers that have started the cluster, if this is one of them. Any other manager waits until the leader adds it. */
  voters: z.array(idSchema).optional(),
  /** Replaces `voters` when the cluster has several managers. If this one loses its data, it asks the others before it votes again. */
  isVoter: z.literal(true).optional(),
});
export type HostDescription = z.output<typeof hostDescriptionSchema>;
export type Ports = HostDescription['ports'];
/** Its id is that of the host, of its replica of the store and of its NATS server. */
export type Manager = HostDescription['managers'][number];

export const defaultPorts: Ports = {
  nats: 4_222,
  routes: 6_222,
  gateway: 8_480,
  gossip: 7_946,
  vxlan: 4_789,
};

export const hostAndPort = (address: string, port: number): string =>
  isIPv6(address) ? `[${address}]:${port}` : `${address}:${port}`;

export const natsUrlsOf = ({ managers, ports }: Pick<HostDescription, 'managers' | 'ports'>) =>
  managers.map(({ address }) => `nats://${hostAndPort(address, ports.nats)}`).join(',');
