// Traffic between hosts and of services, requested from the agents of the hosts that are up.

import {
  agentServiceTrafficContract,
  agentTrafficContract,
  busiestServices,
  type ServiceTraffic,
  type Traffic,
} from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import type { Time } from '@skein/basics';
import type { Needs } from '../needs';

export interface TrafficQueryOptions extends Needs<'view' | 'messenger'> {
  readonly time: Pick<Time, 'monotonicMs'>;
}

/** Hosts that do not answer in this time are listed as silent. */
const timeoutMs = 1_500;

export class TrafficQuery {
  constructor(private readonly options: TrafficQueryOptions) {}

  async traffic({ requestId }: RequestContext): Promise<Traffic> {
    const { view, messenger, time } = this.options;
    const { revision } = view;
    const { items: ways, silent } = await this.#askHosts(undefined, async (to) => {
      const options = { instance: to, timeoutMs, requestId };
      const { from } = await messenger.request(agentTrafficContract, {}, options);
      const at = time.monotonicMs();
      return from.map(({ host, ...counted }) => ({ from: host, to, at, ...counted }));
    });
    return { revision, silent, ways };
  }

  async ofServices(
    reference: string | undefined,
    context: RequestContext,
  ): Promise<ServiceTraffic> {
    const { view, messenger, time } = this.options;
    const network =
      reference === undefined ? undefined : await view.findNetwork(reference, context.deadline);
    const request = { networkId: network?.id };
    const { items, silent } = await this.#askHosts(network?.id, async (host) => {
      const options = { instance: host, timeoutMs, requestId: context.requestId };
      const { services } = await messenger.request(agentServiceTrafficContract, request, options);
      const at = time.monotonicMs();
      return services.map((bytes) => ({ ...bytes, host, at }));
    });
    return { services: busiestServices(items), silent };
  }

  /** Asks the hosts with endpoints in this network, or in any. */
  async #askHosts<Item>(networkId: string | undefined, ask: (host: string) => Promise<Item[]>) {
    const { state } = this.options.view;
    const asked = [...state.hosts()].filter((host) => {
      const networks = state.networksOf(host.id);
      return host.state === 'up' && (networkId ? networks.has(networkId) : networks.size > 0);
    });
    const answers = await Promise.all(asked.map(({ id }) => ask(id).catch(() => null)));
    const silent = asked.filter((_, at) => answers[at] === null).map(({ id }) => id);
    return { items: answers.flatMap((items) => items ?? []), silent: silent.sort() };
  }
}
