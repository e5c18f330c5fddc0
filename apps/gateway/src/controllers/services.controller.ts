// Routes for services: names that resolve to all endpoints attached with them.

import {
  declareServiceContract,
  getNetworkContract,
  getServiceContract,
  keys,
  listServicesContract,
  moveServiceContract,
  serviceChangeSchema,
  serviceViewSchema,
  storedServiceSchema,
  updateServiceContract,
  withdrawServiceContract,
} from '@skein/contracts';
import * as z from 'zod';
import { undoneSince } from '../idempotency/resume';
import type { InNetwork } from '../routes/path-parameters';
import type { Body, Query, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { pageQuery, queryFlag, revisionReply, type Paged } from '../routes/shapes';

const serviceSchema = serviceViewSchema.meta({ id: 'Service' });

const serviceExample = {
  network: 'web',
  networkId: 'n-3f9a',
  name: 'api',
  addresses: ['10.1.0.254'],
  live: 1,
  suspended: 0,
  backends: [
    {
      endpointId: 'e-5f2c1a',
      name: 'a',
      host: 'h1',
      addresses: ['10.1.0.2/24'],
      state: 'live' as const,
    },
  ],
  revision: 19,
};

const serviceBody = declareServiceContract.request
  .omit({ network: true })
  .partial({ labels: true });

const moveBody = moveServiceContract.request.pick({ host: true, dryRun: true });

const deleteQuery = z.strictObject({
  keepBackends: queryFlag(
    'If the service has backends, delete only its declaration, with its options and labels.',
  ).optional(),
});

@ApiController('services')
export class ServicesController {
  @Route('GET', '/v1/networks/{network}/services', {
    summary: 'Lists the services of a network and their backends.',
    role: 'viewer',
    query: pageQuery,
    returns: 'A page of services. `cursor` is set if there are more.',
    reply: listServicesContract.reply,
    example: { services: [serviceExample], revision: 20 },
  })
  listServices({ params, query }: InNetwork & Paged, { ask }: RouteContext) {
    return ask(listServicesContract, { ...params, ...query });
  }

  @Route('POST', '/v1/networks/{network}/services', {
    summary: 'Creates a service that exists even without backends.',
    description:
      'Creates a service that exists even without backends. This is optional: attaching an endpoint with a `service` is enough. The ' +
      'backends of a service are the endpoints attached with its name as `service`; its name resolves to those that are live.',
    role: 'operator',
    body: serviceBody,
    bodyExample: { name: 'api' },
    status: 201,
    returns: 'The service.',
    reply: serviceSchema,
    example: serviceExample,
    location: ({ networkId, name }) => `/v1/networks/${networkId}/services/${name}`,
    hasEtag: true,
    errors: ['service_exists', 'limit_reached', 'pool_exhausted'],
    // ipam recognizes the command while the service exists.
    resume: async (earlier, { params: { network }, body: { name } }, { ask, newId }) => {
      const { id } = await ask(getNetworkContract, { network });
      let isDeclared = false;
      for await (const { type, kv } of earlier.changes({ key: keys.service(id, name) })) {
        if (type === 'put') {
          const { created, isImplied } = storedServiceSchema.parse(JSON.parse(kv.value));
          isDeclared = isImplied !== true && created.command === newId();
        } else if (isDeclared) throw undoneSince();
      }
      return earlier.run();
    },
  })
  declareService(
    { params, body }: InNetwork & Body<typeof serviceBody>,
    { ask, newId }: RouteContext,
  ) {
    return ask(declareServiceContract, { ...params, labels: {}, ...body, command: newId() });
  }

  @Route('GET', '/v1/networks/{network}/services/{service}', {
    summary: 'Returns a service and its backends.',
    role: 'viewer',
    returns: 'The service.',
    reply: serviceSchema,
    example: serviceExample,
    hasEtag: true,
  })
  getService({ params }: InNetwork<'service'>, { ask }: RouteContext) {
    return ask(getServiceContract, params);
  }

  @Route('PATCH', '/v1/networks/{network}/services/{service}', {
    summary: 'Changes the options and labels of a service.',
    description:
      'Fields that are left out stay as they are, and null removes one. The options of a service take precedence over the labels of ' +
      'its containers. A service that its backends only implied is declared by this, and exists until it is deleted.',
    role: 'operator',
    body: serviceChangeSchema,
    needsBody: true,
    bodyExample: {
      options: { affinity: null, check: { type: 'http', port: 8_000, path: '/health' } },
    },
    returns: 'The changed service.',
    reply: serviceSchema,
    example: serviceExample,
    hasEtag: true,
    errors: ['limit_reached', 'precondition_failed'],
  })
  updateService(
    { params, body, precondition }: InNetwork<'service'> & Body<typeof serviceChangeSchema>,
    { ask }: RouteContext,
  ) {
    return ask(updateServiceContract, { ...params, change: body, ...precondition });
  }

  @Route('POST', '/v1/networks/{network}/services/{service}:move', {
    summary: 'Gives a service to another host.',
    description:
      'Gives a service to another host, where its containers may then start. Those on other hosts get no clients, and do not ' +
      'start again. No data moves. `service` may have its project, as in `db.shop`, or be the name of a container of `docker run`.',
    role: 'operator',
    body: moveBody,
    needsBody: true,
    bodyExample: { host: 'h2' },
    returns: 'The networks in which the service has moved, and its former copies.',
    reply: moveServiceContract.reply,
    example: {
      service: 'db.shop',
      host: 'h2',
      networks: ['shop-default'],
      formerCopies: [{ name: 'shop-db-1', host: 'h1' }],
      revision: 21,
    },
    errors: ['host_not_found'],
    resume: (earlier) => earlier.run(),
  })
  moveService(
    { params, body }: InNetwork<'service'> & Body<typeof moveBody>,
    { ask }: RouteContext,
  ) {
    return ask(moveServiceContract, { ...params, ...body });
  }

  @Route('DELETE', '/v1/networks/{network}/services/{service}', {
    summary: 'Deletes a service that has no backends, and releases its addresses.',
    role: 'operator',
    query: deleteQuery,
    returns: 'Revision of the deletion.',
    reply: revisionReply,
    example: { revision: 22 },
    errors: ['service_in_use', 'precondition_failed'],
  })
  withdrawService(
    { params, query, precondition }: InNetwork<'service'> & Query<typeof deleteQuery>,
    { ask }: RouteContext,
  ) {
    return ask(withdrawServiceContract, { ...params, ...query, ...precondition });
  }
}
