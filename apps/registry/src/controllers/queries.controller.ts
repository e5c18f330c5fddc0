// Reads of the committed state and the history. They have no guard, so they are also answered while the store is full.

import { Controller, Inject } from '@nestjs/common';
import {
  addressHistoryContract,
  briefEndpointsContract,
  eventsContract,
  getEndpointContract,
  getHostContract,
  getNetworkContract,
  getServiceContract,
  hostBackendsContract,
  hostNetworksContract,
  isTrustedInbox,
  listEndpointsContract,
  listHostsContract,
  listJoinTokensContract,
  listNetworksContract,
  listNetworkSettingsContract,
  listProblemsContract,
  listServicesContract,
  maxListedUnregistered,
  newestEventsContract,
  withHiddenLabels,
  type ParsedRequestOf,
} from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import { Serve } from '@skein/service-boot';
import { CurrentDomain } from '../current-domain';
import { AddressHistory } from '../history/address-history';
import { ReplicaState } from '../replica-state';

/** How long a request for events waits until the history has reached the view's revision. */
const catchUpMs = 1_000;

@Controller()
export class QueriesController {
  private readonly addresses: AddressHistory;

  constructor(
    @Inject(CurrentDomain) private readonly current: CurrentDomain,
    @Inject(ReplicaState) private readonly state: ReplicaState,
  ) {
    const { view, history, writer } = state;
    const fault = () => state.historyFault;
    this.addresses = new AddressHistory({ view, store: history, writer, fault });
  }

  @Serve(listNetworksContract, { role: 'active' })
  networks(request: ParsedRequestOf<typeof listNetworksContract>) {
    return this.current.domain.queries.networks(request);
  }

  @Serve(listNetworkSettingsContract, { role: 'active' })
  settings(request: ParsedRequestOf<typeof listNetworkSettingsContract>, context: RequestContext) {
    return this.current.domain.networkSettings.list(request, context);
  }

  @Serve(getNetworkContract, { role: 'active' })
  async network(request: ParsedRequestOf<typeof getNetworkContract>, { deadline }: RequestContext) {
    const { view, queries } = this.current.domain;
    await view.demandReached(request.atLeast ?? 0, deadline);
    return queries.network(await view.findNetwork(request.network, deadline));
  }

  @Serve(listEndpointsContract, { role: 'active' })
  async endpoints(request: ParsedRequestOf<typeof listEndpointsContract>, context: RequestContext) {
    const { view, queries } = this.current.domain;
    const network = await view.findNetwork(request.network, context.deadline);
    const page = queries.endpoints(network.id, request);
    if (isTrustedInbox(context.replyTo)) return page;
    return { ...page, endpoints: page.endpoints.map(withHiddenLabels) };
  }

  @Serve(briefEndpointsContract, { role: 'active' })
  async briefEndpoints(
    { network, cursor }: ParsedRequestOf<typeof briefEndpointsContract>,
    { deadline }: RequestContext,
  ) {
    const { view, queries } = this.current.domain;
    const found = network === undefined ? undefined : await view.findNetwork(network, deadline);
    return queries.briefEndpoints(found?.id, cursor);
  }

  @Serve(getEndpointContract, { role: 'active' })
  async endpoint(request: ParsedRequestOf<typeof getEndpointContract>, context: RequestContext) {
    const { view, queries } = this.current.domain;
    const network = await view.findNetwork(request.network, context.deadline);
    const endpoint = queries.endpoint(
      await view.findEndpoint(network.id, request.endpoint, context.deadline),
    );
    return isTrustedInbox(context.replyTo) ? endpoint : withHiddenLabels(endpoint);
  }

  @Serve(listHostsContract, { role: 'active' })
  hosts(request: ParsedRequestOf<typeof listHostsContract>) {
    const { queries, unregistered } = this.current.domain;
    const waiting = request.cursor === undefined ? unregistered.list() : [];
    return {
      ...queries.hosts(request),
      ...(waiting.length > 0 && { unregistered: waiting.slice(0, maxListedUnregistered) }),
      historyFault: this.state.historyFault,
    };
  }

  @Serve(getHostContract, { role: 'active' })
  async host({ host }: ParsedRequestOf<typeof getHostContract>, { deadline }: RequestContext) {
    return this.current.domain.queries.host(await this.state.view.findHost(host, deadline));
  }

  @Serve(hostNetworksContract, { role: 'active' })
  async networksOf(
    { host }: ParsedRequestOf<typeof hostNetworksContract>,
    { deadline }: RequestContext,
  ) {
    return this.current.domain.queries.hostNetworks(await this.state.view.findHost(host, deadline));
  }

  @Serve(hostBackendsContract, { role: 'active' })
  backendsOf({ host }: ParsedRequestOf<typeof hostBackendsContract>, context: RequestContext) {
    return this.current.domain.hostBackends(host, context);
  }

  @Serve(listServicesContract, { role: 'active' })
  services(request: ParsedRequestOf<typeof listServicesContract>, context: RequestContext) {
    return this.current.domain.services.list(request, context);
  }

  @Serve(getServiceContract, { role: 'active' })
  service(request: ParsedRequestOf<typeof getServiceContract>, context: RequestContext) {
    return this.current.domain.services.get(request, context);
  }

  @Serve(listProblemsContract, { role: 'active' })
  problems(query: ParsedRequestOf<typeof listProblemsContract>, context: RequestContext) {
    return this.current.problems.list(query, context);
  }

  @Serve(listJoinTokensContract, { role: 'active' })
  joinTokens(page: ParsedRequestOf<typeof listJoinTokensContract>, context: RequestContext) {
    return this.current.joinService.list(context, page);
  }

  @Serve(addressHistoryContract, { role: 'active' })
  addressHistory(request: ParsedRequestOf<typeof addressHistoryContract>, context: RequestContext) {
    return this.addresses.of(request, context);
  }

  /** The answer contains all events up to its `revision`, unless the limit shortened the list. */
  @Serve(eventsContract, { role: 'active' })
  async eventHistory(request: ParsedRequestOf<typeof eventsContract>) {
    const { view, history, writer } = this.state;
    await writer.reached(view.revision, catchUpMs);
    const revision = writer.written;
    return { events: await history.events(request), revision };
  }

  @Serve(newestEventsContract, { role: 'active' })
  async newestEvents({ search = '', ...request }: ParsedRequestOf<typeof newestEventsContract>) {
    const { view, history, writer } = this.state;
    await writer.reached(view.revision, catchUpMs);
    // Most events have only the id of their network.
    const words = (search.toLowerCase().match(/\S+/g) ?? []).map((text) => {
      const named = view.state.networks().filter(({ name }) => name.includes(text));
      return { text, networkIds: named.map(({ id }) => id) };
    });
    return history.newestEvents({ ...request, words });
  }
}
