// Routes for networks, their subnets and the holders of their addresses.

import {
  addressRecordSchema,
  addSubnetContract,
  createNetworkContract,
  fromStoredNetwork,
  deleteNetworkContract,
  getNetworkContract,
  idSchema,
  keys,
  listNetworksContract,
  networkChangeSchema,
  networkSpecSchema,
  networkViewSchema,
  rangeContract,
  revisionSchema,
  subnetSpecSchema,
  updateNetworkContract,
  usageContract,
  type NetworkRecord,
  type NetworkView,
  networkNameIn,
} from '@skein/contracts';
import * as z from 'zod';
import { renameField } from '../errors/rename-field';
import type { InNetwork } from '../routes/path-parameters';
import type { Body, Query, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { isSameCidr, pageQuery, queryFlag, waitOf, waitQuery, type Paged } from '../routes/shapes';

const networkSchema = networkViewSchema.meta({ id: 'Network' });

const networkExample = {
  id: 'n-3f9a',
  name: 'web',
  vni: 1_000_001,
  subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1', reserved: {} }],
  attachable: true,
  internal: false,
  multicast: false,
  encrypted: false,
  onHostLoss: 'keep',
  labels: {},
  created: { request: 'cli-8c2', at: 1_795_000_000_000 },
  revision: 18,
  endpoints: 2,
  hosts: ['h1', 'h2'],
};

/** The change is committed: if the registry, which adds hosts and endpoints, does not answer, the record alone is the answer. */
function viewOf(
  ask: RouteContext['ask'],
  network: NetworkRecord,
  revision: number,
): Promise<NetworkView> {
  const request = { network: network.id, atLeast: revision };
  const alone = { ...network, revision, endpoints: 0, hosts: [] };
  return ask(getNetworkContract, request, { timeoutMs: 2_000 }).catch(() => alone);
}

const usageSchema = z.object({
  network: idSchema,
  revision: revisionSchema,
  total: z.union([z.number(), z.string()]).meta({
    description: 'Number of usable addresses; a string if it is larger than 2^53.',
  }),
  used: z.int(),
  resting: z.int(),
  reserved: z.int(),
  subnets: usageContract.reply.shape.subnets,
  holders: z.array(addressRecordSchema),
  cursor: z.string().optional(),
});

export function bigSum(parts: readonly (number | string)[]): number | string {
  const sum = parts.reduce<bigint>((total, part) => total + BigInt(part), 0n);
  return sum <= BigInt(Number.MAX_SAFE_INTEGER) ? Number(sum) : String(sum);
}

const updateQuery = waitQuery.extend({
  allowAbsent: queryFlag(
    'Accept routes through names and floating addresses that no endpoint has yet.',
  ).optional(),
});

const deleteQuery = z.strictObject({
  force: queryFlag('Also delete its endpoints on hosts that are down.').optional(),
});

@ApiController('networks')
export class NetworksController {
  @Route('GET', '/v1/networks', {
    summary: 'Lists networks.',
    role: 'viewer',
    query: pageQuery,
    returns: 'A page of networks. `cursor` is set if there are more.',
    reply: listNetworksContract.reply,
    example: { networks: [networkExample], revision: 20 },
  })
  listNetworks({ query }: Paged, { ask }: RouteContext) {
    return ask(listNetworksContract, query);
  }

  @Route('POST', '/v1/networks', {
    summary: 'Creates a network. If no subnet is given, one is allocated from the default pools.',
    role: 'operator',
    body: networkSpecSchema,
    bodyExample: { name: 'web', subnets: [{ cidr: '10.1.0.0/24' }] },
    status: 201,
    returns: 'The network.',
    reply: networkSchema,
    example: networkExample,
    location: ({ id }) => `/v1/networks/${id}`,
    hasEtag: true,
    errors: [
      'network_name_taken',
      'limit_reached',
      'subnet_malformed',
      'subnet_overlap',
      'subnet_excluded',
      'subnet_routed',
      'subnets_exhausted',
      'vni_taken',
      'address_outside_subnet',
      'address_reserved',
      'version_unsupported',
    ],
    resume: (earlier, { body }, { ask, requestId }) =>
      earlier.unlessWritten<NetworkRecord>(
        { key: keys.networks, prefix: true },
        (network, revision) =>
          network.name === body.name && network.created.request === requestId
            ? viewOf(ask, fromStoredNetwork(network), revision)
            : undefined,
      ),
  })
  async createNetwork({ body }: Body<typeof networkSpecSchema>, { ask }: RouteContext) {
    const { network, revision } = await ask(createNetworkContract, body);
    return viewOf(ask, network, revision);
  }

  @Route('GET', '/v1/networks/{network}', {
    summary: 'Returns a network.',
    role: 'viewer',
    returns: 'The network.',
    reply: networkSchema,
    example: networkExample,
    hasEtag: true,
  })
  getNetwork({ params }: InNetwork, { ask }: RouteContext) {
    return ask(getNetworkContract, params);
  }

  @Route('PATCH', '/v1/networks/{network}', {
    summary: 'Changes the MTU, labels, options and routes of a network, also while it is in use.',
    description:
      'Fields that are left out stay as they are. Answers when every live host of the network has programmed the change, or when ' +
      '`wait` has passed; `behind` then lists the hosts that have not.',
    role: 'operator',
    query: updateQuery,
    body: networkChangeSchema,
    needsBody: true,
    bodyExample: { mtu: 1_400, labels: { team: 'shop', old: null } },
    returns: 'The changed network.',
    reply: updateNetworkContract.reply,
    example: { ...networkExample, mtu: 1_400, behind: [] },
    hasEtag: true,
    errors: [
      'endpoint_not_found',
      'host_not_found',
      'feature_missing',
      'host_not_up',
      'network_in_use',
      'limit_reached',
      'pool_exhausted',
      'precondition_failed',
      'version_unsupported',
    ],
  })
  async updateNetwork(
    input: InNetwork & Query<typeof updateQuery> & Body<typeof networkChangeSchema>,
    { ask }: RouteContext,
  ) {
    const { waitMs, timeoutMs } = waitOf(input.query);
    const { params, query, body: change, precondition } = input;
    const request = { ...params, change, waitMs, allowAbsent: query.allowAbsent, ...precondition };
    return ask(updateNetworkContract, request, { timeoutMs });
  }

  @Route('DELETE', '/v1/networks/{network}', {
    summary: 'Deletes a network that has no endpoints.',
    role: 'operator',
    query: deleteQuery,
    returns: 'Revision of the deletion.',
    reply: z.object({ revision: revisionSchema, releasedEndpoints: z.int() }),
    example: { revision: 42, releasedEndpoints: 0 },
    errors: ['network_in_use', 'precondition_failed'],
  })
  deleteNetwork(
    { params, query, precondition }: InNetwork & Query<typeof deleteQuery>,
    { ask }: RouteContext,
  ) {
    return ask(deleteNetworkContract, { ...params, force: false, ...query, ...precondition });
  }

  @Route('POST', '/v1/networks/{network}/subnets', {
    summary: 'Adds a subnet to an existing network.',
    role: 'operator',
    body: subnetSpecSchema,
    bodyExample: { cidr: '10.2.0.0/24', range: '10.2.0.128/25' },
    status: 201,
    returns: 'The network with the new subnet.',
    reply: networkSchema,
    example: networkExample,
    location: ({ id }) => `/v1/networks/${id}`,
    hasEtag: true,
    errors: [
      'subnet_malformed',
      'subnet_overlap',
      'subnet_excluded',
      'subnet_routed',
      'address_outside_subnet',
      'address_reserved',
      'feature_missing',
      'precondition_failed',
    ],
    resume: (earlier, { params, body }, { ask, requestId }) =>
      earlier.unlessWritten<NetworkRecord>(
        { key: keys.networks, prefix: true },
        async (network, revision) => {
          const isNamed =
            params.network === network.id || networkNameIn(params.network) === network.name;
          if (!isNamed || !isSameCidr(network.subnets.at(-1)?.cidr, body.cidr)) return undefined;
          // The subnet's gateway address was written with it, and names the request.
          const span = { key: keys.addresses(network.id), prefix: true, limit: 1 };
          const { kvs } = await ask(rangeContract, { ...span, revision, minModRevision: revision });
          const isOwn = kvs.some(
            ({ value }) => addressRecordSchema.parse(JSON.parse(value)).cause.request === requestId,
          );
          return isOwn ? viewOf(ask, fromStoredNetwork(network), revision) : undefined;
        },
      ),
  })
  async addSubnet(
    { params, body, precondition }: InNetwork & Body<typeof subnetSpecSchema>,
    { ask }: RouteContext,
  ) {
    const request = { ...params, subnet: body, ...precondition };
    const added = await ask(addSubnetContract, request).catch(renameField(/^subnet\./, ''));
    return viewOf(ask, added.network, added.revision);
  }

  @Route('GET', '/v1/networks/{network}/addresses', {
    summary: 'Returns the address usage of a network and the holder of each address.',
    role: 'viewer',
    query: pageQuery,
    returns: 'Address usage of the network, and a page of holders.',
    reply: usageSchema,
    example: {
      network: 'n-3f9a',
      revision: 20,
      total: 254,
      used: 2,
      resting: 0,
      reserved: 1,
      subnets: [
        {
          cidr: '10.1.0.0/24',
          total: 254,
          used: 2,
          resting: 0,
          reserved: 1,
          pool: {
            size: 254,
            available: 251,
            held: { containers: 2, services: 0, spares: 4, jobs: 0, stopped: 0 },
          },
        },
      ],
      holders: [],
    },
    hasEtag: true,
  })
  async networkAddresses({ params, query }: InNetwork & Paged, { ask }: RouteContext) {
    const { networkId, subnets, ...usage } = await ask(usageContract, { ...params, ...query });
    const sum = (field: 'used' | 'resting' | 'reserved'): number =>
      subnets.reduce((total, subnet) => total + subnet[field], 0);
    return {
      network: networkId,
      total: bigSum(subnets.map((subnet) => subnet.total)),
      used: sum('used'),
      resting: sum('resting'),
      reserved: sum('reserved'),
      subnets,
      ...usage,
    };
  }
}
