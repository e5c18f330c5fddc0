// Routes for published ports: ports of the hosts that lead to a service.

import { publishPortsContract, unpublishPortsContract } from '@skein/contracts';
import * as z from 'zod';
import type { InNetwork } from '../routes/path-parameters';
import type { Body, Query, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { waitOf, waitQuery, type Waiting } from '../routes/shapes';

const portsBody = publishPortsContract.request.pick({ ports: true, hosts: true });
const portsQuery = waitQuery.extend({
  ports: z
    .string()
    .min(1)
    .max(1_024)
    .meta({ description: 'Ports, separated by commas, or `all`.', example: '8080' }),
});
const reply = publishPortsContract.reply.meta({ id: 'PublishedPorts' });
const example = {
  ports: [{ protocol: 'tcp', port: 8080, targetPort: 80 }],
  hostCount: 3,
  unsupportedHosts: [],
  masqueraded: [],
  labelFaults: [],
  hostFaults: [],
  revision: 23,
  behind: [],
};

@ApiController('services')
export class PortsController {
  @Route('POST', '/v1/networks/{network}/services/{service}/ports', {
    summary: 'Publishes ports of a service on hosts.',
    description:
      'Publishes ports of a service, all or none. Each is written as `[ADDRESS:]PORT[:TARGET][/udp]`, with ranges such as `7000-7009`. ' +
      '`hosts` selects hosts by their labels. Publishing a port again changes its target and its hosts.',
    role: 'operator',
    query: waitQuery,
    body: portsBody,
    bodyExample: { ports: ['8080:80'] },
    returns: 'All ports of the service, and the hosts that do not accept them yet.',
    reply,
    example,
    errors: ['port_taken', 'feature_missing', 'limit_reached', 'version_unsupported'],
    resume: (earlier) => earlier.run(),
  })
  async publishPorts(
    { params, query, body }: InNetwork<'service'> & Waiting & Body<typeof portsBody>,
    { ask }: RouteContext,
  ) {
    const { waitMs, timeoutMs } = waitOf(query);
    return ask(publishPortsContract, { ...params, ...body, waitMs }, { timeoutMs });
  }

  @Route('DELETE', '/v1/networks/{network}/services/{service}/ports', {
    summary: 'Removes published ports of a service.',
    role: 'operator',
    query: portsQuery,
    returns: 'The remaining ports, and the hosts that have not closed the others yet.',
    reply,
    example,
    errors: ['port_not_found'],
  })
  unpublishPorts(
    { params, query }: InNetwork<'service'> & Query<typeof portsQuery>,
    { ask }: RouteContext,
  ) {
    const { waitMs, timeoutMs } = waitOf(query);
    const ports = query.ports.trim().toLowerCase() === 'all' ? 'all' : [query.ports];
    return ask(unpublishPortsContract, { ...params, ports, waitMs }, { timeoutMs });
  }
}
