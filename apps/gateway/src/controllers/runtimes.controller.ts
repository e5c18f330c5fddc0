// The route that waits until Docker and Podman on the hosts have a network. It asks the agents themselves, and stores nothing.

import { Inject } from '@nestjs/common';
import {
  awaitNetworkContract,
  getNetworkContract,
  listHostsContract,
  networkInRuntimesSchema,
  SkeinError,
  type HostView,
  type NetworkInRuntimes,
} from '@skein/contracts';
import { isChosen } from '@skein/share';
import { Messenger } from '@skein/messaging';
import * as z from 'zod';
import type { InNetwork } from '../routes/path-parameters';
import type { Query, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { queryInteger } from '../routes/shapes';

const defaultWaitMs = 10_000;
/** In addition to the time that an agent may wait. */
const answerMs = 2_000;

const runtimesQuery = z.strictObject({
  wait: queryInteger(
    { min: 0, max: 30_000 },
    `How long to wait, in milliseconds. Default ${defaultWaitMs}.`,
  ).optional(),
});

@ApiController('networks')
export class RuntimesController {
  constructor(@Inject(Messenger) private readonly messenger: Pick<Messenger, 'request'>) {}

  @Route('GET', '/v1/networks/{network}/runtimes', {
    summary: 'Waits until the container runtimes of all live hosts have a network.',
    role: 'viewer',
    query: runtimesQuery,
    returns: 'The hosts that have not confirmed it in time.',
    reply: networkInRuntimesSchema,
    example: { unconfirmed: [{ host: 'h3', reason: 'its agent has not answered in time' }] },
  })
  async awaitRuntimes(
    { params, query }: InNetwork & Query<typeof runtimesQuery>,
    { ask, requestId }: RouteContext,
  ): Promise<NetworkInRuntimes> {
    const { wait: waitMs = defaultWaitMs } = query;
    const network = await ask(getNetworkContract, params);
    const hosts = network.attachable ? await allHosts(ask) : [];
    const answers = hosts
      .filter((host) => host.state === 'up' && isChosen(network, host))
      .map(async ({ id: host }) => {
        // Sent once: NATS tells at once if the agent is not connected.
        const options = { instance: host, timeoutMs: waitMs + answerMs, requestId };
        const { fault } = await this.messenger
          .request(awaitNetworkContract, { networkId: network.id, waitMs }, options)
          .catch((thrown: unknown) => ({ fault: silenceOf(thrown) }));
        return fault === undefined ? [] : [{ host, reason: fault }];
      });
    return { unconfirmed: (await Promise.all(answers)).flat() };
  }
}

async function allHosts(ask: RouteContext['ask'], cursor?: string): Promise<HostView[]> {
  const page = await ask(listHostsContract, { limit: 1_000, cursor });
  return page.cursor === undefined
    ? page.hosts
    : [...page.hosts, ...(await allHosts(ask, page.cursor))];
}

function silenceOf(thrown: unknown): string {
  return SkeinError.from(thrown).code === 'unavailable'
    ? 'its agent is not connected'
    : 'its agent has not answered in time';
}
