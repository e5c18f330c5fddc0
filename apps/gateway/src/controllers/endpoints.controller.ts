// Routes to attach, list and detach the endpoints of a network. `registry` does the work.

import { Inject } from '@nestjs/common';
import {
  briefEndpointsContract,
  createEndpointsContract,
  createEndpointsEachContract,
  deleteEndpointContract,
  endpointChangeSchema,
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
  updateEndpointContract,
  withHiddenLabels,
  type EndpointSpec,
  type ErrorCode,
  type RequestOf,
} from '@skein/contracts';
import { systemTime } from '@skein/machine';
import { RequestBatcher } from '@skein/messaging';
import { METER } from '@skein/service-boot';
import type { Meter } from '@skein/telemetry';
import * as z from 'zod';
import { etag } from '../routes/etags';
import { Idempotency } from '../idempotency/idempotency';
import { measureAttach } from '../http/metrics';
import { renameField } from '../errors/rename-field';
import { RetryingMessenger } from '../routes/retrying-messenger';
import type { Body, Query, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { pageQuery, queryFlag, waitOf, waitQuery, type Waiting } from '../routes/shapes';
import { readsSecrets } from '../access/tokens';
import { networkParam, type InNetwork } from '../routes/path-parameters';

const listQuery = pageQuery.extend({
  stopped: queryFlag(
    'Lists the endpoints that hosts keep for stopped containers, instead of the attached ones.',
  ).optional(),
});
const briefQuery = pageQuery.pick({ cursor: true }).extend({ network: networkParam.optional() });
type Attach = InNetwork & Waiting;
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
  'host_not_found',
  'host_not_up',
  'host_draining',
  'feature_missing',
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

/** The gateway chooses the ids, so that the request can be sent again if a service ends before it answers. */
function attachRequest(
  { params, query }: Attach,
  endpoints: EndpointSpec[],
  { newId }: RouteContext,
) {
  const { waitMs, timeoutMs } = waitOf(query);
  const endpointIds = endpoints.map((_, index) => newId(index));
  const request = { network: params.network, endpoints, endpointIds, waitMs };
  return { request, timeoutMs };
}

const batchBody = z.strictObject({ endpoints: z.array(endpointSpecSchema).min(1).max(maxBatch) });

@ApiController('endpoints')
export class EndpointsController {
  /** Attach requests that arrive at the same time share a message. */
  readonly #attaches: RequestBatcher<typeof createEndpointsContract>;

  constructor(
    @Inject(RetryingMessenger) messenger: RetryingMessenger,
    @Inject(Idempotency) private readonly idempotency: Idempotency,
    @Inject(METER) private readonly meter: Meter,
  ) {
    this.#attaches = new RequestBatcher(messenger, createEndpointsEachContract, systemTime);
  }

  @Route('GET', '/v1/endpoints', {
    summary: 'Lists the endpoints of all networks in brief, with those of stopped containers.',
    role: 'viewer',
    query: briefQuery,
    returns: 'A page of endpoints. `cursor` is set if there are more.',
    reply: briefEndpointsContract.reply,
    example: {
      endpoints: [
        { id: 'e-5f2c1a', networkId: 'n-3f9a', host: 'h1', name: 'a', addresses: ['10.1.0.2/24'] },
      ],
      revision: 20,
    },
    errors: ['network_not_found'],
  })
  listBriefEndpoints({ query }: Query<typeof briefQuery>, { ask }: RouteContext) {
    return ask(briefEndpointsContract, query);
  }

  @Route('GET', '/v1/networks/{network}/endpoints', {
    summary: 'Lists the endpoints of a network.',
    role: 'viewer',
    query: listQuery,
    returns: 'A page of endpoints. `cursor` is set if there are more.',
    reply: listEndpointsContract.reply,
    example: { endpoints: [endpointExample], revision: 20 },
  })
  async listEndpoints(
    { params, query }: InNetwork & Query<typeof listQuery>,
    { ask, caller }: RouteContext,
  ) {
    const page = await ask(listEndpointsContract, { ...params, ...query });
    return readsSecrets(caller)
      ? page
      : { ...page, endpoints: page.endpoints.map(withHiddenLabels) };
  }

  @Route('POST', '/v1/networks/{network}/endpoints', {
    summary: 'Attaches an endpoint.',
    description:
      'Attaches an endpoint. Answers when every live host of the network has programmed it, or when `wait` has passed; `behind` then ' +
      'lists the hosts that have not. Without a sandbox, the endpoint has no interface until a container runtime joins it.',
    role: 'operator',
    query: waitQuery,
    body: endpointSpecSchema,
    bodyExample: { host: 'h1', name: 'a', sandbox: { netns: '/run/netns/a' } },
    status: 201,
    returns: 'The endpoint.',
    reply: attachedSchema,
    example: { ...endpointExample, behind: [] },
    errors: [...attachErrors, 'endpoint_gone'],
    commitsKey: true,
  })
  async createEndpoint(input: Attach & Body<typeof endpointSpecSchema>, context: RouteContext) {
    const { request, timeoutMs } = attachRequest(input, [input.body], context);
    const { id: token, author } = context.caller;
    const lane = `${request.waitMs} ${request.network} ${token}`;
    const attach = (body: RequestOf<typeof createEndpointsContract>) =>
      this.#attaches.request(lane, { body, requestId: context.requestId, timeoutMs, author });
    const attached =
      input.keyed === undefined
        ? attach(request)
        : this.idempotency.committing(input.keyed, (once) => attach({ ...request, once }));
    const reply = await measureAttach(this.meter, attached).catch(
      renameField(/^(requests|endpoints)\.0\./, ''),
    );
    const endpoint = reply.endpoints[0];
    if (endpoint === undefined) throw new Error('the registry answered without the endpoint');
    if (reply.isReplayed === true) context.markReplayed();
    // The options `location` and `hasEtag` add an interceptor, which would cost a quarter of the gateway's time for an attach.
    const location = `/v1/networks/${endpoint.networkId}/endpoints/${endpoint.id}`;
    void context.reply.headers({ location, etag: etag(endpoint.revision) });
    const { behind, hostFaults } = reply;
    const faults = reply.faults.filter((fault) => fault.endpointId === endpoint.id);
    return { ...endpoint, behind, hostFaults, ...(faults.length === 0 ? {} : { faults }) };
  }

  @Route('POST', '/v1/networks/{network}/endpoints:batch', {
    summary: 'Attaches several endpoints, all or nothing.',
    role: 'operator',
    query: waitQuery,
    body: batchBody,
    bodyExample: {
      endpoints: [
        { host: 'h1', name: 'a' },
        { host: 'h2', name: 'b' },
      ],
    },
    status: 201,
    returns: 'The endpoints, in the order of the request.',
    reply: createEndpointsContract.reply,
    example: { endpoints: [endpointExample], revision: 19, behind: [], faults: [] },
    location: (_, { params }) => `/v1/networks/${encodeURIComponent(params.network)}/endpoints`,
    errors: [...attachErrors, 'endpoint_gone'],
    // The registry recognizes the ids, but forgets those of detached endpoints.
    resume: async (earlier, { params: { network }, body }, { ask, newId }) => {
      const { id } = await ask(getNetworkContract, { network });
      const own = new Set(body.endpoints.map((_, index) => keys.endpoint(id, newId(index))));
      for await (const { type, kv } of earlier.changes({ key: keys.endpoints(id), prefix: true })) {
        if (type !== 'delete' || !own.has(kv.key)) continue;
        const message = 'An endpoint was attached with this key and has been detached';
        throw new SkeinError('endpoint_gone', message);
      }
      return earlier.run();
    },
  })
  createEndpoints(input: Attach & Body<typeof batchBody>, context: RouteContext) {
    const { request, timeoutMs } = attachRequest(input, input.body.endpoints, context);
    return context
      .ask(createEndpointsContract, request, { timeoutMs })
      .catch(renameField(/^requests\./, 'endpoints.'));
  }

  @Route('GET', '/v1/networks/{network}/endpoints/{endpoint}', {
    summary: 'Returns an endpoint.',
    role: 'viewer',
    returns: 'The endpoint.',
    reply: endpointSchema,
    example: endpointExample,
    hasEtag: true,
  })
  async getEndpoint({ params }: InNetwork<'endpoint'>, { ask, caller }: RouteContext) {
    const endpoint = await ask(getEndpointContract, params);
    return readsSecrets(caller) ? endpoint : withHiddenLabels(endpoint);
  }

  @Route('PATCH', '/v1/networks/{network}/endpoints/{endpoint}', {
    summary: 'Replaces the further addresses that an endpoint may send from.',
    role: 'operator',
    query: waitQuery,
    body: endpointChangeSchema,
    bodyExample: { allowedAddresses: ['10.1.0.100', '192.168.7.0/24'] },
    returns: 'The changed endpoint.',
    reply: attachedSchema,
    example: { ...endpointExample, allowedAddresses: ['10.1.0.100'], behind: [] },
    hasEtag: true,
    errors: [
      'feature_missing',
      'address_taken',
      'address_reserved',
      'limit_reached',
      'precondition_failed',
    ],
  })
  updateEndpoint(
    input: InNetwork<'endpoint'> & Waiting & Body<typeof endpointChangeSchema>,
    { ask }: RouteContext,
  ) {
    const { waitMs, timeoutMs } = waitOf(input.query);
    const request = { ...input.params, ...input.body, waitMs, ...input.precondition };
    return ask(updateEndpointContract, request, { timeoutMs });
  }

  @Route('DELETE', '/v1/networks/{network}/endpoints/{endpoint}', {
    summary:
      'Detaches an endpoint. Its addresses become free when its host has removed the interface and a quarantine of 30 seconds has ended.',
    role: 'operator',
    query: waitQuery,
    returns: 'Revision of the deletion.',
    reply: z.object({
      revision: revisionSchema,
      behind: behindSchema,
      hostFaults: hostFaultsSchema,
    }),
    example: { revision: 21, behind: [] },
    errors: ['precondition_failed'],
  })
  deleteEndpoint(
    { params, query, precondition }: InNetwork<'endpoint'> & Waiting,
    { ask, newId }: RouteContext,
  ) {
    const { waitMs, timeoutMs } = waitOf(query);
    const request = { ...params, waitMs, ...precondition, command: newId() };
    return ask(deleteEndpointContract, request, { timeoutMs });
  }
}
