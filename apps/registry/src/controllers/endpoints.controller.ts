// Attaches and detaches endpoints, for users and for the container runtimes of hosts, declares services, publishes their ports, and
// changes the rules of networks.

import { Controller, Inject, UseGuards } from '@nestjs/common';
import {
  attachOwnContract,
  changePolicyContract,
  createEndpointsContract,
  createEndpointsEachContract,
  declareServiceContract,
  deleteEndpointContract,
  describeOwnContract,
  detachOwnContract,
  reportRunsContract,
  reportUseContract,
  updateEndpointContract,
  updateNetworkContract,
  policyContract,
  publishPortsContract,
  unpublishPortsContract,
  updateServiceContract,
  moveServiceContract,
  withdrawServiceContract,
  openForwardContract,
  type ParsedRequestOf,
} from '@skein/contracts';
import { answerEach, type RequestContext } from '@skein/messaging';
import { referToActive } from '@skein/registry';
import { Serve } from '@skein/service-boot';
import { ActivationGuard, CurrentDomain } from '../current-domain';

/** These requests wait for hosts, so many more of them are pending at once. */
const waitingForHosts = { role: 'active', maxPending: 4_096 } as const;

@Controller()
@UseGuards(ActivationGuard)
export class RegistryEndpointsController {
  constructor(@Inject(CurrentDomain) private readonly current: CurrentDomain) {}

  @Serve(createEndpointsContract, waitingForHosts)
  async create(request: ParsedRequestOf<typeof createEndpointsContract>, context: RequestContext) {
    const { attachments, queries } = this.current.domain;
    const { endpoints, ...attached } = await attachments.create(request, context);
    return { ...attached, endpoints: endpoints.map((each) => queries.endpoint(each)) };
  }

  @Serve(createEndpointsEachContract, { role: 'active' })
  createEach(message: unknown, context: RequestContext) {
    return referToActive(answerEach(this.create.bind(this)))(message, context);
  }

  @Serve(deleteEndpointContract, waitingForHosts)
  delete(request: ParsedRequestOf<typeof deleteEndpointContract>, context: RequestContext) {
    return this.current.domain.detachments.delete(request, context);
  }

  @Serve(updateNetworkContract, { role: 'active' })
  async update(request: ParsedRequestOf<typeof updateNetworkContract>, context: RequestContext) {
    const { networkUpdates, queries } = this.current.domain;
    const { network, ...programmed } = await networkUpdates.update(request, context);
    return { ...queries.network(network), ...programmed };
  }

  @Serve(updateEndpointContract, { role: 'active' })
  async allow(request: ParsedRequestOf<typeof updateEndpointContract>, context: RequestContext) {
    const { allowances, queries } = this.current.domain;
    const { endpoint, faults: _, ...programmed } = await allowances.set(request, context);
    return { ...queries.endpoint(endpoint), ...programmed };
  }

  @Serve(attachOwnContract, { role: 'active' })
  async attachOwn(request: ParsedRequestOf<typeof attachOwnContract>, context: RequestContext) {
    const { ownEndpoints, queries } = this.current.domain;
    const { endpoint, ...programmed } = await ownEndpoints.attach(request, context);
    return { ...programmed, endpoint: queries.endpoint(endpoint) };
  }

  @Serve(describeOwnContract, { role: 'active' })
  async describeOwn(request: ParsedRequestOf<typeof describeOwnContract>, context: RequestContext) {
    const { ownEndpoints, queries } = this.current.domain;
    const { endpoint, taken } = await ownEndpoints.describe(request, context);
    return { endpoint: queries.endpoint(endpoint), taken, revision: endpoint.revision };
  }

  @Serve(detachOwnContract, { role: 'active' })
  detachOwn(request: ParsedRequestOf<typeof detachOwnContract>, context: RequestContext) {
    return this.current.domain.ownEndpoints.detach(request, context);
  }

  @Serve(reportUseContract, { role: 'active' })
  async reportUse(request: ParsedRequestOf<typeof reportUseContract>, context: RequestContext) {
    return { taken: await this.current.domain.uses.take(request, context) };
  }

  @Serve(reportRunsContract, { role: 'active' })
  async reportRuns(request: ParsedRequestOf<typeof reportRunsContract>, context: RequestContext) {
    return { refused: await this.current.domain.runs.take(request, context) };
  }

  @Serve(declareServiceContract, { role: 'active' })
  declare(request: ParsedRequestOf<typeof declareServiceContract>, context: RequestContext) {
    return this.current.domain.services.declare(request, context);
  }

  @Serve(updateServiceContract, { role: 'active' })
  updateService(request: ParsedRequestOf<typeof updateServiceContract>, context: RequestContext) {
    return this.current.domain.services.update(request, context);
  }

  @Serve(publishPortsContract, { role: 'active' })
  publish(request: ParsedRequestOf<typeof publishPortsContract>, context: RequestContext) {
    return this.current.domain.ports.publish(request, context);
  }

  @Serve(unpublishPortsContract, { role: 'active' })
  unpublish(request: ParsedRequestOf<typeof unpublishPortsContract>, context: RequestContext) {
    return this.current.domain.ports.unpublish(request, context);
  }

  @Serve(policyContract, { role: 'active' })
  policy({ network }: ParsedRequestOf<typeof policyContract>, context: RequestContext) {
    return this.current.domain.policies.get(network, context);
  }

  @Serve(changePolicyContract, { role: 'active' })
  changePolicy(request: ParsedRequestOf<typeof changePolicyContract>, context: RequestContext) {
    return this.current.domain.policies.change(request, context);
  }

  @Serve(moveServiceContract, { role: 'active' })
  move(request: ParsedRequestOf<typeof moveServiceContract>, context: RequestContext) {
    return this.current.domain.moves.move(request, context);
  }

  @Serve(withdrawServiceContract, { role: 'active' })
  withdraw(request: ParsedRequestOf<typeof withdrawServiceContract>, context: RequestContext) {
    return this.current.domain.services.withdraw(request, context);
  }

  @Serve(openForwardContract, { role: 'active' })
  openForward(request: ParsedRequestOf<typeof openForwardContract>, context: RequestContext) {
    return this.current.domain.forwards.open(request, context);
  }
}
