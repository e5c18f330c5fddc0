// Routes to attach, list and detach the endpoints of a network. `registry` does the work.

import {
  createEndpointsContract,
  deleteEndpointContract,
  endpointSpecSchema,
  endpointViewSchema,
  getEndpointContract,
  getNetworkContract,
  idSchema,
  keys,
  listEndpointsContract,
  maxBatch,
  networkFaultSchema,
  revisionSchema,
  SkeinError,
  type EndpointSpec,
  type ErrorCode,
} from '@skein/contracts';
import * as z from 'zod';
import { measureAttach } from '../http/metrics';
import { renameField } from '../http/rename-field';
import { defineRoute, type Route, type RouteContext } from '../http/route';
import {
  endpointParam,
  networkParam,
  noQuery,
  pageQuery,
  present,
  waitQuery,
} from '../http/shapes';

const params = z.strictObject({ network: networkParam });
const one = z.strictObject({ network: networkParam, endpoint: endpointParam });
const endpointSchema = endpointViewSchema.meta({ id: 'Endpoint' });

const behindSchema = z.array(idSchema).meta({
  description: 'Hosts that had not programmed the change in time. Empty if every live host had.',
});
const hostFaultsSchema = z.array(networkFaultSchema).optional().meta({
  description: 'Kernel errors of hosts that could not program the change.',
});
const attachedSchema = endpointViewSchema
  .extend({ behind: behindSchema, hostFaults: hostFaultsSchema })
  .meta({ id: 'AttachedEndpoint' });

const attachErrors: readonly ErrorCode[] = [
  'network_not_found',
  'host_not_found',
  'host_not_up',
  'host_draining',
  'endpoint_name_taken',
  'address_taken',
  'address_reserved',
  'address_outside_subnet',
  'mac_taken',
  'pool_exhausted',
  'limit_reached',
  'request_superseded',
  'sandbox_not_found',
  'fenced',
];

const endpointExample = {
  id: 'e-5f2c1a',
  networkId: 'n-3f9a',
  network: 'web',
  host: 'h1',
  name: 'a',
  aliases: [],
  addresses: ['10.1.0.2/24'],
  mac: '02:42:0a:01:00:02',
  labels: {},
  created: { request: 'cli-8c3', at: 1_795_000_000_000 },
  state: 'live',
  revision: 19,
};

const defaultWaitMs = 3_000;
/** Added to the wait for hosts: time for the commit, and for an election if one is needed. */
const attachMarginMs = 12_000;

/** The gateway chooses the ids, so that the request can be sent again if a service ends before it answers. */
function attachRequest(
  network: string,
  endpoints: EndpointSpec[],
  waitMs: number,
  newId: RouteContext['newId'],
) {
  return { network, endpoints, endpointIds: endpoints.map((_, index) => newId(index)), waitMs };
}

function attachOne(
  { attaches, withKey, requestId, newId, meter }: RouteContext,
  network: string,
  endpoint: EndpointSpec,
  waitMs: number,
) {
  const request = attachRequest(network, [endpoint], waitMs, newId);
  const timeoutMs = waitMs + attachMarginMs;
  const attached = withKey((once) => {
    const body = once === undefined ? request : { ...request, once };
    const lane = `${waitMs} ${network}`;
    return attaches.request(lane, { body, requestId, timeoutMs });
  });
  return measureAttach(meter, attached);
}

const listEndpoints = defineRoute({
  method: 'GET',
  path: '/v1/networks/{network}/endpoints',
  operation: 'listEndpoints',
  tag: 'endpoints',
  summary: 'Lists the endpoints of a network.',
  role: 'viewer',
  params,
  query: z.strictObject(pageQuery),
  success: {
    status: 200,
    description: 'A page of endpoints. `cursor` is set if there are more.',
    schema: listEndpointsContract.reply,
    example: { endpoints: [endpointExample], revision: 20 },
  },
  errors: ['network_not_found'],
  handle: async ({ params: { network }, query }, { ask }) => ({
    body: await ask(listEndpointsContract, { network, ...present(query) }),
  }),
});

const createEndpoint = defineRoute({
  method: 'POST',
  path: '/v1/networks/{network}/endpoints',
  operation: 'createEndpoint',
  tag: 'endpoints',
  summary: 'Attaches an endpoint.',
  description:
    'Attaches an endpoint. Answers when every live host of the network has programmed it, or when `wait` has passed; `behind` then ' +
    'lists the hosts that have not. Without a sandbox, the endpoint has no interface until a container runtime joins it.',
  role: 'operator',
  params,
  query: z.strictObject(waitQuery),
  body: endpointSpecSchema,
  bodyExample: { host: 'h1', name: 'a', sandbox: { netns: '/run/netns/a' } },
  success: {
    status: 201,
    description: 'The endpoint.',
    schema: attachedSchema,
    example: { ...endpointExample, behind: [] },
  },
  errors: [...attachErrors, 'endpoint_gone'],
  commitsKey: true,
  handle: async ({ params: { network }, query, body }, context) => {
    const reply = await attachOne(context, network, body, query.wait ?? defaultWaitMs).catch(
      renameField(/^(requests|endpoints)\.0\./, ''),
    );
    const endpoint = reply.endpoints[0];
    if (endpoint === undefined) throw new Error('the registry answered without the endpoint');
    const { behind, hostFaults } = reply;
    const faults = reply.faults.filter((fault) => fault.endpointId === endpoint.id);
    return {
      body: {
        ...endpoint,
        behind,
        ...(hostFaults === undefined ? {} : { hostFaults }),
        ...(faults.length === 0 ? {} : { faults }),
      },
      location: `/v1/networks/${endpoint.networkId}/endpoints/${endpoint.id}`,
      revision: endpoint.revision,
      ...(reply.isReplayed === true ? { isReplayed: true } : {}),
    };
  },
});

const createEndpoints = defineRoute({
  method: 'POST',
  path: '/v1/networks/{network}/endpoints:batch',
  operation: 'createEndpoints',
  tag: 'endpoints',
  summary: 'Attaches several endpoints, all or nothing.',
  role: 'operator',
  params,
  query: z.strictObject(waitQuery),
  body: z.strictObject({ endpoints: z.array(endpointSpecSchema).min(1).max(maxBatch) }),
  bodyExample: {
    endpoints: [
      { host: 'h1', name: 'a' },
      { host: 'h2', name: 'b' },
    ],
  },
  success: {
    status: 201,
    description: 'The endpoints, in the order of the request.',
    schema: createEndpointsContract.reply,
    example: { endpoints: [endpointExample], revision: 19, behind: [], faults: [] },
  },
  errors: [...attachErrors, 'endpoint_gone'],
  handle: async ({ params: { network }, query, body }, { ask, newId }) => {
    const request = attachRequest(network, body.endpoints, query.wait ?? defaultWaitMs, newId);
    const timeoutMs = request.waitMs + attachMarginMs;
    return {
      body: await ask(createEndpointsContract, request, { timeoutMs }).catch(
        renameField(/^requests\./, 'endpoints.'),
      ),
      location: `/v1/networks/${encodeURIComponent(network)}/endpoints`,
    };
  },
  // The registry recognizes the ids, but forgets those of detached endpoints.
  resume: async (earlier, { params: { network }, body }, { ask, newId }) => {
    const { id } = await ask(getNetworkContract, { network });
    const own = new Set(body.endpoints.map((_, index) => keys.endpoint(id, newId(index))));
    for await (const { type, kv } of earlier.changes({ key: keys.endpoints(id), prefix: true })) {
      if (type !== 'delete' || !own.has(kv.key)) continue;
      throw new SkeinError(
        'endpoint_gone',
        'An endpoint was attached with this key and has been detached',
      );
    }
    return earlier.run();
  },
});

const getEndpoint = defineRoute({
  method: 'GET',
  path: '/v1/networks/{network}/endpoints/{endpoint}',
  operation: 'getEndpoint',
  tag: 'endpoints',
  summary: 'Returns an endpoint.',
  role: 'viewer',
  params: one,
  query: noQuery,
  success: {
    status: 200,
    description: 'The endpoint.',
    schema: endpointSchema,
    example: endpointExample,
  },
  errors: ['precondition_failed', 'network_not_found', 'endpoint_not_found'],
  handle: async ({ params: reference }, { ask }) => {
    const body = await ask(getEndpointContract, reference);
    return { body, revision: body.revision };
  },
});

const deleteEndpoint = defineRoute({
  method: 'DELETE',
  path: '/v1/networks/{network}/endpoints/{endpoint}',
  operation: 'deleteEndpoint',
  tag: 'endpoints',
  summary:
    'Detaches an endpoint. Its addresses become free when its host has removed the interface and they have rested for 30 seconds.',
  role: 'operator',
  params: one,
  query: z.strictObject(waitQuery),
  success: {
    status: 200,
    description: 'Revision of the deletion.',
    schema: z.object({
      revision: revisionSchema,
      behind: behindSchema,
      hostFaults: hostFaultsSchema,
    }),
    example: { revision: 21, behind: [] },
  },
  errors: ['network_not_found', 'endpoint_not_found', 'precondition_failed', 'unknown_outcome'],
  handle: async ({ params: reference, query }, { ask, newId, precondition }) => {
    const waitMs = query.wait ?? defaultWaitMs;
    const timeoutMs = waitMs + attachMarginMs;
    const request = { ...reference, waitMs, ...precondition, command: newId() };
    return { body: await ask(deleteEndpointContract, request, { timeoutMs }) };
  },
});

export const endpointRoutes: readonly Route[] = [
  listEndpoints,
  createEndpoint,
  createEndpoints,
  getEndpoint,
  deleteEndpoint,
];
