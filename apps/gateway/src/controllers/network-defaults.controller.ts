// Routes for the options that new networks get.

import { networkDefaultsContract, networkDefaultsSchema } from '@skein/contracts';
import type { Body, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';

const answer = {
  returns: 'Every option, and the revision of their last change.',
  reply: networkDefaultsContract.reply,
  example: { multicast: false, onHostLoss: 'keep', services: 'vip', outbound: true, revision: 7 },
  hasEtag: true,
  errors: ['precondition_failed'],
} as const;

@ApiController('cluster')
export class NetworkDefaultsController {
  @Route('GET', '/v1/cluster/defaults', {
    summary: 'Returns the options that new networks get.',
    role: 'viewer',
    ...answer,
  })
  getNetworkDefaults(_: unknown, { ask }: RouteContext) {
    return ask(networkDefaultsContract, {});
  }

  @Route('PATCH', '/v1/cluster/defaults', {
    summary: 'Sets options that new networks get. Existing networks stay as they are.',
    role: 'admin',
    body: networkDefaultsSchema,
    needsBody: true,
    bodyExample: { services: 'vip', outbound: true },
    ...answer,
    errors: [...answer.errors, 'version_unsupported'],
  })
  async setNetworkDefaults(
    { body, precondition }: Body<typeof networkDefaultsSchema>,
    context: RouteContext,
  ) {
    return context.ask(networkDefaultsContract, { change: body, ...precondition });
  }
}
