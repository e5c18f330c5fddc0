// Opens the connections of `skein forward`: chooses the endpoint, has its host connect to it, and records who has asked. The data then goes
// between the gateway and that host's agent.

import {
  connectForwardContract,
  keys,
  SkeinError,
  type ForwardRecord,
  type OpenedForward,
  type openForwardContract,
  type ParsedRequestOf,
  type ReplyOf,
} from '@skein/contracts';
import { withoutPrefix } from '@skein/ip';
import type { RequestContext } from '@skein/messaging';
import { allowCommand, allowsForward, forwardKey, isLive, shownNameOf } from '@skein/share';
import type { Needs } from '../needs';
import type { EndpointEntry, NetworkEntry } from '../state/entries';
import { commitEvent } from '../commit-event';

export type ForwardOpenerOptions = Needs<'view' | 'store' | 'messenger' | 'fence'>;

type Request = ParsedRequestOf<typeof openForwardContract>;

/** A host that has just failed still counts as up. With three tries of four seconds, the answer comes within the request's limit. */
const maxTries = 3;
const tryMs = 4_000;

export class ForwardOpener {
  constructor(private readonly options: ForwardOpenerOptions) {}

  async open(request: Request, context: RequestContext): Promise<OpenedForward> {
    const network = await this.options.view.findNetwork(request.network, context.deadline);
    const found = await this.#endpointsOf(network, request, context);
    if (found.some(({ device }) => device !== undefined)) {
      const message = `${request.target} is a device: only connections to containers are forwarded`;
      throw new SkeinError('invalid_request', message, { field: 'target' });
    }
    const allowed = found.filter((endpoint) => this.#isAllowed(network, endpoint, request.port));
    let failure: unknown = refusal(network, request);
    for (const endpoint of allowed.slice(0, maxTries)) {
      const connected = await this.#connect(endpoint, request, context).catch((thrown: unknown) => {
        failure = explained(SkeinError.from(thrown), endpoint);
      });
      if (connected === undefined) continue;
      // Invariant: a client learns of a connection only after it is in the history.
      if (request.dryRun !== true) await this.#record(endpoint, request, context);
      const name = shownNameOf(endpoint);
      return { id: request.forward, host: endpoint.host, endpoint: name, ...connected };
    }
    throw failure;
  }

  /** As in DNS, the name of a container comes before a service. The order stays, so all connections go to one backend while it serves. */
  async #endpointsOf(
    network: NetworkEntry,
    { target }: Request,
    { deadline }: RequestContext,
  ): Promise<EndpointEntry[]> {
    const { view } = this.options;
    const name = target.toLowerCase();
    const service = view.state.servicesOf(network.id).get(name);
    const holder = view.endpointNamed(network.id, name);
    const { backends = [] } = service?.describe() ?? {};
    const isOwnName = holder?.name === name && backends.every((each) => each.endpoint !== holder);
    if (service === undefined || isOwnName)
      return [await view.findEndpoint(network.id, target, deadline)];
    const serving = backends.filter(isLive);
    if (serving.length > 0) return serving.map(({ endpoint }) => endpoint);
    const hint = `See skein service show ${network.name} ${name}. A container that is not ready can be reached by its own name.`;
    const message = `Service '${name}' has no backend that serves`;
    throw new SkeinError('connect_failed', message, { facts: { hint } });
  }

  /** For a clear error. The agent checks it too, and again with each change (P10). */
  #isAllowed(network: NetworkEntry, endpoint: EndpointEntry, port: number): boolean {
    const { state } = this.options.view;
    const rules = state.policyOf(network.id)?.rules ?? [];
    return allowsForward(network, rules, { selectors: state.selectorsOf(endpoint), port });
  }

  async #connect(
    { id: endpointId, host, addresses: [first = ''] }: EndpointEntry,
    { forward, token, port, dryRun }: Request,
    { requestId }: RequestContext,
  ): Promise<ReplyOf<typeof connectForwardContract>> {
    if (dryRun === true) return { address: withoutPrefix(first) };
    const options = { instance: host, requestId, timeoutMs: tryMs };
    const body = { forward, token, endpointId, port };
    const reply = await this.options.messenger.request(connectForwardContract, body, options);
    return { address: reply.address, takesBytes: reply.takesBytes };
  }

  async #record(
    { id: endpointId, networkId, name, host }: EndpointEntry,
    { target, port, by, from }: Request,
    context: RequestContext,
  ): Promise<void> {
    const record: ForwardRecord = { networkId, target, endpointId, name, host, port, by, from };
    await commitEvent(this.options, keys.lastForward, record, context);
  }
}

function refusal({ name }: NetworkEntry, { target, port }: Request): SkeinError {
  const to = target.toLowerCase().replace(/@.*/, '');
  const hint = `To allow it: ${allowCommand(name, { from: forwardKey, to, ports: [String(port)] })}`;
  const message = `The policy of network ${name} allows no forwarded connection to port ${port} of ${target}`;
  return new SkeinError('forbidden', message, { facts: { hint } });
}

function explained(error: SkeinError, { host }: EndpointEntry): SkeinError {
  if (!['unavailable', 'deadline_exceeded'].includes(error.code)) return error;
  const message = `The agent of host ${host} does not answer`;
  return new SkeinError('unavailable', message, { cause: error });
}
