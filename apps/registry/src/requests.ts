// The requests that the active replica of the registry answers, with their handlers.

import {
  addressHistoryContract,
  attachOwnContract,
  createEndpointsContract,
  createEndpointsEachContract,
  createJoinTokenContract,
  declareNetworkContract,
  declareServiceContract,
  deleteEndpointContract,
  describeOwnContract,
  detachOwnContract,
  drainHostContract,
  enrolmentContract,
  eventsContract,
  explainContract,
  gatheredAttachesContract,
  getEndpointContract,
  getHostContract,
  getNetworkContract,
  getServiceContract,
  heartbeatContract,
  hostNetworksContract,
  joinContract,
  listEndpointsContract,
  listHostsContract,
  listJoinTokensContract,
  listNetworksContract,
  listServicesContract,
  reachabilityContract,
  readmitHostContract,
  registerHostContract,
  registryViewContract,
  reloadViewContract,
  removeHostContract,
  renewCredentialContract,
  revokeJoinTokenContract,
  trafficContract,
  withdrawServiceContract,
  type ParsedRequestOf,
  type ReplyOf,
} from '@skein/contracts';
import { beliefDigests, entriesOfBucket, type BeliefEntry } from '@skein/ipam';
import { answerEach, type Messenger, type RequestContext, type Serving } from '@skein/messaging';
import { referToActive, type Domain, type FreshView, type JoinService } from '@skein/registry';
import { AddressHistory } from './history/address-history';
import { EventHistory } from './history/event-history';
import { attachGathered } from './gathered-attaches';
import type { ReplicaState } from './replica-state';

export interface RequestHandlers {
  readonly messenger: Pick<Messenger, 'serve'>;
  readonly domain: Domain;
  readonly replica: ReplicaState;
  readonly joinService: JoinService;
}

/** Limit of concurrent requests for a contract whose requests wait for hosts. */
const waitingForHosts = { maxPending: 4_096 };
/** Limit for requests to join, which need no credential. Further ones are refused. */
const joinLimits = { maxPending: 64 };

export function serveRegistry(handlers: RequestHandlers): Serving[] {
  return [
    ...serveNetworks(handlers),
    ...serveEndpoints(handlers),
    ...serveOwnEndpoints(handlers),
    ...serveHosts(handlers),
    ...serveJoining(handlers),
    ...serveServices(handlers),
    ...serveHistory(handlers),
    ...serveView(handlers),
  ];
}

function serveNetworks({ messenger, domain: { view, queries } }: RequestHandlers): Serving[] {
  return [
    messenger.serve(listNetworksContract, (request) => queries.networks(request)),
    messenger.serve(getNetworkContract, async ({ network, atLeast = 0 }, { deadline }) => {
      await view.demandReached(atLeast, deadline);
      return queries.network(await view.findNetwork(network, deadline));
    }),
  ];
}

function serveEndpoints({ messenger, domain }: RequestHandlers): Serving[] {
  const { view, queries, attachments, detachments } = domain;
  const create = async (
    request: ParsedRequestOf<typeof createEndpointsContract>,
    context: RequestContext,
  ): Promise<ReplyOf<typeof createEndpointsContract>> => {
    const { endpoints, ...attached } = await attachments.create(request, context);
    return { ...attached, endpoints: endpoints.map((each) => queries.endpoint(each)) };
  };
  return [
    messenger.serve(createEndpointsContract, create, waitingForHosts),
    messenger.serve(createEndpointsEachContract, referToActive(answerEach(create))),
    messenger.serve(gatheredAttachesContract, attachGathered(create)),
    messenger.serve(
      deleteEndpointContract,
      (request, context) => detachments.delete(request, context),
      waitingForHosts,
    ),
    messenger.serve(listEndpointsContract, async (request, { deadline }) => {
      const network = await view.findNetwork(request.network, deadline);
      return queries.endpoints(network.id, request);
    }),
    messenger.serve(getEndpointContract, async (request, { deadline }) => {
      const network = await view.findNetwork(request.network, deadline);
      return queries.endpoint(await view.findEndpoint(network.id, request.endpoint, deadline));
    }),
  ];
}

/** Requests of a host about its own networks and endpoints. */
function serveOwnEndpoints({ messenger, domain }: RequestHandlers): Serving[] {
  const { enrolments, ownEndpoints, queries } = domain;
  return [
    messenger.serve(enrolmentContract, ({ host, network, cursor }, { deadline }) =>
      network === undefined
        ? enrolments.of(host, deadline, cursor)
        : enrolments.one(host, network, deadline),
    ),
    messenger.serve(declareNetworkContract, (request, context) =>
      enrolments.declare(request, context),
    ),
    messenger.serve(attachOwnContract, async (request, context) => {
      const { endpoint, ...programmed } = await ownEndpoints.attach(request, context);
      return { ...programmed, endpoint: queries.endpoint(endpoint) };
    }),
    messenger.serve(describeOwnContract, async (request, context) => {
      const { endpoint, taken } = await ownEndpoints.describe(request, context);
      const { revision } = endpoint;
      return { endpoint: queries.endpoint(endpoint), taken, revision };
    }),
    messenger.serve(detachOwnContract, (request, context) => ownEndpoints.detach(request, context)),
  ];
}

function serveHosts({ messenger, domain, replica }: RequestHandlers): Serving[] {
  const { view, queries, registry, removal, enrolments, matrix, traffic } = domain;
  return [
    messenger.serve(registerHostContract, (request, context) =>
      registry.register(request, context),
    ),
    messenger.serve(heartbeatContract, (request) => {
      const reply = registry.heartbeat(request);
      return enrolments.isNew(request) ? { ...reply, isEnrolmentNew: true as const } : reply;
    }),
    messenger.serve(listHostsContract, (request) => ({
      ...queries.hosts(request),
      historyFault: replica.historyFault,
    })),
    messenger.serve(getHostContract, async ({ host }, { deadline }) =>
      queries.host(await view.findHost(host, deadline)),
    ),
    messenger.serve(removeHostContract, async ({ host, dryRun, ifRevisions }, context) => {
      if (!dryRun) return removal.remove(host, context, ifRevisions);
      const preview = await removal.preview(host, context);
      return { revision: preview.revision, releasedEndpoints: 0, preview };
    }),
    messenger.serve(readmitHostContract, ({ host }, context) => removal.readmit(host, context)),
    messenger.serve(drainHostContract, async (request, context) => {
      const host = await registry.drain(request, context);
      return { host: queries.host(host), remaining: await removal.preview(host.id, context) };
    }),
    messenger.serve(reachabilityContract, () => matrix.pairs()),
    messenger.serve(trafficContract, (_, context) => traffic.traffic(context)),
    messenger.serve(hostNetworksContract, async ({ host }, { deadline }) =>
      queries.hostNetworks(await view.findHost(host, deadline)),
    ),
  ];
}

function serveJoining({ messenger, joinService }: RequestHandlers): Serving[] {
  return [
    messenger.serve(createJoinTokenContract, (request, context) =>
      joinService.create(request, context),
    ),
    messenger.serve(listJoinTokensContract, (part, context) => joinService.list(context, part)),
    messenger.serve(revokeJoinTokenContract, (request, context) =>
      joinService.revoke(request, context),
    ),
    messenger.serve(
      joinContract,
      (request, context) => joinService.join(request, context),
      joinLimits,
    ),
    messenger.serve(
      renewCredentialContract,
      (request, context) => joinService.renew(request, context),
      joinLimits,
    ),
  ];
}

function serveServices({ messenger, domain: { services } }: RequestHandlers): Serving[] {
  return [
    messenger.serve(listServicesContract, (request, context) => services.list(request, context)),
    messenger.serve(getServiceContract, (request, context) => services.get(request, context)),
    messenger.serve(declareServiceContract, (request, context) =>
      services.declare(request, context),
    ),
    messenger.serve(withdrawServiceContract, (request, context) =>
      services.withdraw(request, context),
    ),
  ];
}

/** History and explanations. */
function serveHistory({ messenger, domain, replica }: RequestHandlers): Serving[] {
  const { view, history, writer } = replica;
  const addresses = new AddressHistory({ view, store: history, writer });
  const events = new EventHistory(view, history, writer);
  return [
    messenger.serve(addressHistoryContract, (request, context) => addresses.of(request, context)),
    messenger.serve(eventsContract, (request) => events.since(request)),
    messenger.serve(explainContract, (request, context) =>
      domain.explainer.explain(request, context),
    ),
  ];
}

/** The state in memory, for audits. */
function serveView({ messenger, replica }: RequestHandlers): Serving[] {
  const { view } = replica;
  return [
    messenger.serve(registryViewContract, ({ network, bucket }) =>
      digestsOf(view, network, bucket),
    ),
    messenger.serve(reloadViewContract, async () => {
      await replica.reload();
      return { revision: view.revision };
    }),
  ];
}

function digestsOf(
  { state }: FreshView,
  networkId: string,
  bucket: number | undefined,
): ReplyOf<typeof registryViewContract> {
  const records = [state.network(networkId), ...state.endpointsOf(networkId).values()];
  const known = records.flatMap((record): BeliefEntry[] =>
    record === undefined ? [] : [[record.id, record.revision]],
  );
  const digests = beliefDigests(known);
  if (bucket === undefined) return { digests };
  const entries = entriesOfBucket(known, bucket);
  return { digests, entries: entries.map(([id, revision]): [string, number] => [id, revision]) };
}
