// Traces the path between two endpoints: reads the records of their addresses from the store, asks both agents for their entries, and
// evaluates the steps (P8). For a service, traces the paths to its backends.

import {
  addressRecordSchema,
  agentStatusContract,
  keys,
  SkeinError,
  type ParsedRequestOf,
  type ReplyOf,
  type explainContract,
} from '@skein/contracts';
import { parsePrefixedAddress, sortableAddress } from '@skein/ip';
import type { Messenger, RequestContext } from '@skein/messaging';
import { networkMtu } from '@skein/share';
import type { Store } from '@skein/store-client';
import type { Feeds } from '../feeds/feeds';
import type { ServiceCatalog } from '../services/service-catalog';
import type { EndpointEntry, NetworkEntry } from '../state/entries';
import type { FreshView } from '../state/fresh-view';
import { rowKeysOf, stepsOf, verdictOf } from './explain-steps';
import { serviceStep, tracedBackends } from './service-step';
import type { AgentStatus, End, Step } from './step';

export interface ExplainerOptions {
  readonly store: Store;
  readonly view: FreshView;
  readonly feeds: Feeds;
  readonly services: ServiceCatalog;
  readonly messenger: Pick<Messenger, 'request'>;
}

type Request = ParsedRequestOf<typeof explainContract>;
type Pair = readonly [EndpointEntry, EndpointEntry];

/** The endpoints that a name in the request stands for. */
interface Side {
  readonly endpoints: readonly EndpointEntry[];
  readonly steps: readonly Step[];
}

const agentTimeoutMs = 2_000;

export class Explainer {
  readonly #options: ExplainerOptions;

  constructor(options: ExplainerOptions) {
    this.#options = options;
  }

  async explain(
    request: Request,
    context: RequestContext,
  ): Promise<ReplyOf<typeof explainContract>> {
    const { view } = this.#options;
    const network = await view.findNetwork(request.network, context.deadline);
    const sources = await this.#side(network.id, 'from', request, context);
    const targets = await this.#side(network.id, 'to', request, context);
    const paths = await Promise.all(
      pairsOf(sources.endpoints, targets.endpoints).map((pair) =>
        this.#trace(network, pair, context),
      ),
    );
    // Paths to the backends of a service have steps in common.
    const all = [...sources.steps, ...targets.steps, ...paths.flat()];
    const steps =
      paths.length === 1 ? all : [...new Map(all.map((each) => [each.detail, each])).values()];
    return { revision: view.revision, ...verdictOf(steps), steps };
  }

  /** The endpoint with this id or name, else the backends of the service or shared alias, else the endpoint with this alias. */
  async #side(
    networkId: string,
    field: 'from' | 'to',
    request: Request,
    context: RequestContext,
  ): Promise<Side> {
    const { view, services } = this.#options;
    const name = request[field].toLowerCase();
    const known = view.endpoint(networkId, request[field]);
    const isEndpoint = known?.name === name || known?.id === request[field];
    const asked = { network: networkId, service: name.replace(/^tasks\./, '') };
    const service = isEndpoint
      ? undefined
      : await services.get(asked, context).catch((thrown: unknown) => {
          if (SkeinError.from(thrown).code !== 'service_not_found') throw thrown;
          return undefined;
        });
    if (service === undefined) {
      return { endpoints: [await this.#endpoint(networkId, field, request, context)], steps: [] };
    }
    const endpoints = tracedBackends(service).flatMap(
      ({ endpointId }) => view.state.endpoint(endpointId) ?? [],
    );
    return { endpoints, steps: [serviceStep(service)] };
  }

  async #trace(
    network: NetworkEntry,
    [source, target]: Pair,
    context: RequestContext,
  ): Promise<Step[]> {
    const { view } = this.#options;
    const rowKeys = rowKeysOf([source, target]);
    const [from, to] = await Promise.all([
      this.#end(source, rowKeys, context),
      this.#end(target, rowKeys, context),
    ]);
    const participants = [...view.state.participantsOf(network.id).keys()];
    const hosts = participants.flatMap((id) => view.state.host(id) ?? []);
    return stepsOf({ network, mtu: networkMtu(network, hosts), from, to });
  }

  async #endpoint(
    networkId: string,
    field: 'from' | 'to',
    request: Request,
    { deadline }: RequestContext,
  ): Promise<EndpointEntry> {
    try {
      return await this.#options.view.findEndpoint(networkId, request[field], deadline);
    } catch (thrown) {
      const { code, message, facts } = SkeinError.from(thrown);
      if (code !== 'endpoint_not_found') throw thrown;
      throw new SkeinError(code, message, { field, facts });
    }
  }

  async #end(endpoint: EndpointEntry, rowKeys: string[], context: RequestContext): Promise<End> {
    const { view, feeds } = this.#options;
    const [records, status] = await Promise.all([
      Promise.all(endpoint.addresses.map((address) => this.#record(endpoint.networkId, address))),
      this.#status(endpoint, rowKeys, context),
    ]);
    return {
      endpoint,
      host: view.state.host(endpoint.host),
      records,
      status,
      digest: view.state.digestOf(endpoint.host),
      acked: feeds.feed(endpoint.host)?.acked ?? 0,
    };
  }

  async #record(networkId: string, prefixed: string): Promise<End['records'][number]> {
    const parsed = parsePrefixedAddress(prefixed);
    if (!parsed.ok) return { address: prefixed, record: null };
    const address = prefixed.slice(0, prefixed.indexOf('/'));
    const key = keys.address(networkId, sortableAddress(parsed.value.address));
    const kv = await this.#options.store.get(key);
    if (kv === undefined) return { address, record: null };
    return { address, record: addressRecordSchema.safeParse(JSON.parse(kv.value)).data ?? null };
  }

  async #status(
    endpoint: EndpointEntry,
    rowKeys: string[],
    context: RequestContext,
  ): Promise<End['status']> {
    const timeoutMs = Math.min(agentTimeoutMs, context.deadline.remainingMs() / 2);
    const { host: instance, networkId: network } = endpoint;
    const { requestId } = context;
    const ask = (filter: { keys?: string[] }): Promise<AgentStatus> =>
      this.#options.messenger.request(
        agentStatusContract,
        { network, rows: true, ...filter },
        { instance, timeoutMs, requestId },
      );
    try {
      return await ask({ keys: rowKeys }).catch((thrown: unknown) => {
        // An agent of release 0.1 cannot filter.
        if (SkeinError.from(thrown).code === 'invalid_request') return ask({});
        throw thrown;
      });
    } catch (thrown) {
      return { unreachable: SkeinError.from(thrown).message };
    }
  }
}

/** As few pairs as are needed for each endpoint to be in one. */
function pairsOf(sources: readonly EndpointEntry[], targets: readonly EndpointEntry[]): Pair[] {
  const longer = sources.length > targets.length ? sources : targets;
  return longer.flatMap((_, at): Pair[] => {
    const [source, target] = [sources[at % sources.length], targets[at % targets.length]];
    return source === undefined || target === undefined ? [] : [[source, target]];
  });
}
