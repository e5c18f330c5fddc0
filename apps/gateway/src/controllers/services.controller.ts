// Routes for services: names that resolve to all endpoints attached with them.

import {
  declareServiceContract,
  getNetworkContract,
  getServiceContract,
  keys,
  listServicesContract,
  nameSchema,
  revisionSchema,
  serviceViewSchema,
  storedServiceSchema,
  withdrawServiceContract,
} from '@skein/contracts';
import * as z from 'zod';
import { undoneSince } from '../http/resume';
import { defineRoute, type Route } from '../http/route';
import { networkParam, noQuery, pageQuery, present } from '../http/shapes';

const params = z.strictObject({ network: networkParam });
const one = z.strictObject({
  network: networkParam,
  service: nameSchema.meta({ description: 'Name of a service.', example: 'api' }),
});
const serviceSchema = serviceViewSchema.meta({ id: 'Service' });

const serviceExample = {
  network: 'web',
  networkId: 'n-3f9a',
  name: 'api',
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

const listServices = defineRoute({
  method: 'GET',
  path: '/v1/networks/{network}/services',
  operation: 'listServices',
  tag: 'services',
  summary: 'Lists the services of a network and their backends.',
  role: 'viewer',
  params,
  query: z.strictObject(pageQuery),
  success: {
    status: 200,
    description: 'A page of services. `cursor` is set if there are more.',
    schema: listServicesContract.reply,
    example: { services: [serviceExample], revision: 20 },
  },
  errors: ['network_not_found'],
  handle: async ({ params: { network }, query }, { ask }) => ({
    body: await ask(listServicesContract, { network, ...present(query) }),
  }),
});

const declareService = defineRoute({
  method: 'POST',
  path: '/v1/networks/{network}/services',
  operation: 'declareService',
  tag: 'services',
  summary: 'Creates a service that exists even without backends.',
  description:
    'Creates a service that exists even without backends. This is optional: attaching an endpoint with a `service` is enough. The ' +
    'backends of a service are the endpoints attached with its name as `service`; its name resolves to those that are live.',
  role: 'operator',
  params,
  query: noQuery,
  body: declareServiceContract.request.omit({ network: true }).partial({ labels: true }),
  bodyExample: { name: 'api' },
  success: {
    status: 201,
    description: 'The service.',
    schema: serviceSchema,
    example: serviceExample,
  },
  errors: ['network_not_found', 'service_exists', 'limit_reached'],
  handle: async ({ params: { network }, body: { name, labels = {} } }, { ask, newId }) => {
    const made = await ask(declareServiceContract, { network, name, labels, command: newId() });
    const location = `/v1/networks/${made.networkId}/services/${made.name}`;
    return { body: made, location, revision: made.revision };
  },
  // ipam recognizes the command while the service exists.
  resume: async (earlier, { params: { network }, body: { name } }, { ask, newId }) => {
    const { id } = await ask(getNetworkContract, { network });
    let isDeclared = false;
    for await (const { type, kv } of earlier.changes({ key: keys.service(id, name) })) {
      if (type === 'put')
        isDeclared = storedServiceSchema.parse(JSON.parse(kv.value)).created.command === newId();
      else if (isDeclared) throw undoneSince();
    }
    return earlier.run();
  },
});

const getService = defineRoute({
  method: 'GET',
  path: '/v1/networks/{network}/services/{service}',
  operation: 'getService',
  tag: 'services',
  summary: 'Returns a service and its backends.',
  role: 'viewer',
  params: one,
  query: noQuery,
  success: {
    status: 200,
    description: 'The service.',
    schema: serviceSchema,
    example: serviceExample,
  },
  errors: ['precondition_failed', 'network_not_found', 'service_not_found'],
  handle: async ({ params: reference }, { ask }) => {
    const body = await ask(getServiceContract, reference);
    return { body, revision: body.revision };
  },
});

const withdrawService = defineRoute({
  method: 'DELETE',
  path: '/v1/networks/{network}/services/{service}',
  operation: 'withdrawService',
  tag: 'services',
  summary: 'Deletes a service that has no backends.',
  role: 'operator',
  params: one,
  query: noQuery,
  success: {
    status: 200,
    description: 'Revision of the deletion.',
    schema: z.object({ revision: revisionSchema }),
    example: { revision: 22 },
  },
  errors: [
    'network_not_found',
    'service_not_found',
    'service_in_use',
    'precondition_failed',
    'unknown_outcome',
  ],
  handle: async ({ params: reference }, { ask, precondition }) => ({
    body: await ask(withdrawServiceContract, { ...reference, ...precondition }),
  }),
});

export const serviceRoutes: readonly Route[] = [
  listServices,
  declareService,
  getService,
  withdrawService,
];
