// Routes for services: names that resolve to all endpoints attached with them.

import { Controller } from '@nestjs/common';
import {
  declareServiceContract,
  getNetworkContract,
  getServiceContract,
  keys,
  listServicesContract,
  revisionSchema,
  serviceChangeSchema,
  serviceViewSchema,
  storedServiceSchema,
  updateServiceContract,
  withdrawServiceContract,
} from '@skein/contracts';
import * as z from 'zod';
import { undoneSince } from '../idempotency/resume';
import type { Body, Params, Query, RouteContext } from '../routes/route';
import { Route, Tag } from '../routes/route.decorator';
import {
  networkParams,
  pageQuery,
  queryFlag,
  serviceParams,
  type InNetwork,
  type Paged,
} from '../routes/shapes';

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

const deleteQuery = z.strictObject({
  keepBackends: queryFlag(
    'If the service has backends, delete only its declaration, with its options and labels.',
  ).optional(),
});

@Controller()
@Tag('services')
export class ServicesController {
  @Route('GET', '/v1/networks/{network}/services', {
    summary: 'Lists the services of a network and their backends.',
    role: 'viewer',
    params: networkParams,
    query: pageQuery,
    returns: 'A page of services. `cursor` is set if there are more.',
    reply: listServicesContract.reply,
    example: { services: [serviceExample], revision: 20 },
    errors: ['network_not_found'],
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
    params: networkParams,
    body: serviceBody,
    bodyExample: { name: 'api' },
    status: 201,
    returns: 'The service.',
    reply: serviceSchema,
    example: serviceExample,
    location: ({ networkId, name }) => `/v1/networks/${networkId}/services/${name}`,
    hasEtag: true,
    errors: ['network_not_found', 'service_exists', 'limit_reached', 'pool_exhausted'],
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
    params: serviceParams,
    returns: 'The service.',
    reply: serviceSchema,
    example: serviceExample,
    hasEtag: true,
    errors: ['network_not_found', 'service_not_found'],
  })
  getService({ params }: Params<typeof serviceParams>, { ask }: RouteContext) {
    return ask(getServiceContract, params);
  }

  @Route('PATCH', '/v1/networks/{network}/services/{service}', {
    summary: 'Changes the options and labels of a service.',
    description:
      'Fields that are left out stay as they are, and null removes one. The options of a service take precedence over the labels of ' +
      'its containers. A service that its backends only implied is declared by this, and exists until it is deleted.',
    role: 'operator',
    params: serviceParams,
    body: serviceChangeSchema,
    needsBody: true,
    bodyExample: {
      options: { affinity: null, check: { type: 'http', port: 8_000, path: '/health' } },
    },
    returns: 'The changed service.',
    reply: serviceSchema,
    example: serviceExample,
    hasEtag: true,
    errors: ['network_not_found', 'service_not_found', 'limit_reached', 'precondition_failed'],
  })
  updateService(
    { params, body, precondition }: Params<typeof serviceParams> & Body<typeof serviceChangeSchema>,
    { ask }: RouteContext,
  ) {
    return ask(updateServiceContract, { ...params, change: body, ...precondition });
  }

  @Route('DELETE', '/v1/networks/{network}/services/{service}', {
    summary: 'Deletes a service that has no backends, and releases its addresses.',
    role: 'operator',
    params: serviceParams,
    query: deleteQuery,
    returns: 'Revision of the deletion.',
    reply: z.object({ revision: revisionSchema }),
    example: { revision: 22 },
    errors: ['network_not_found', 'service_not_found', 'service_in_use', 'precondition_failed'],
  })
  withdrawService(
    { params, query, precondition }: Params<typeof serviceParams> & Query<typeof deleteQuery>,
    { ask }: RouteContext,
  ) {
    return ask(withdrawServiceContract, { ...params, ...query, ...precondition });
  }
}
