// The life of a host: joining, registration, heartbeats, its networks, and its removal.

import { Controller, Inject, UseGuards } from '@nestjs/common';
import {
  checkJoinContract,
  createJoinTokenContract,
  declareNetworkContract,
  drainHostContract,
  enrolmentContract,
  heartbeatContract,
  joinContract,
  leaveHostContract,
  listHostKeysContract,
  publishKeysContract,
  rotateHostKeysContract,
  readmitHostContract,
  registerHostContract,
  removeHostContract,
  renewCredentialContract,
  revokeJoinTokenContract,
  setRelayContract,
  updateHostContract,
  reportPathsContract,
  reportStartContract,
  useNetworksContract,
  type ParsedRequestOf,
} from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import { checkNewHost } from '@skein/registry';
import { Serve } from '@skein/service-boot';
import { ActivationGuard, CurrentDomain } from '../current-domain';

/** Requests to join need no credential, so few of them may be pending. */
const joining = { role: 'active', maxPending: 64 } as const;

@Controller()
@UseGuards(ActivationGuard)
export class RegistryHostsController {
  constructor(@Inject(CurrentDomain) private readonly current: CurrentDomain) {}

  @Serve(createJoinTokenContract, { role: 'active' })
  createToken(request: ParsedRequestOf<typeof createJoinTokenContract>, context: RequestContext) {
    return this.current.joinService.create(request, context);
  }

  @Serve(revokeJoinTokenContract, { role: 'active' })
  revokeToken(request: ParsedRequestOf<typeof revokeJoinTokenContract>, context: RequestContext) {
    return this.current.joinService.revoke(request, context);
  }

  @Serve(checkJoinContract, joining)
  async checkJoin(request: ParsedRequestOf<typeof checkJoinContract>, context: RequestContext) {
    await this.current.joinService.check(request, context);
    return checkNewHost(this.current.domain, request, context);
  }

  @Serve(leaveHostContract, { role: 'active' })
  async leave(request: ParsedRequestOf<typeof leaveHostContract>, context: RequestContext) {
    await this.current.domain.removal.leave(request, context);
    return {};
  }

  @Serve(joinContract, joining)
  join(request: ParsedRequestOf<typeof joinContract>, context: RequestContext) {
    return this.current.joinService.join(request, context);
  }

  @Serve(renewCredentialContract, joining)
  renew(request: ParsedRequestOf<typeof renewCredentialContract>, context: RequestContext) {
    return this.current.joinService.renew(request, context);
  }

  @Serve(registerHostContract, { role: 'active' })
  register(request: ParsedRequestOf<typeof registerHostContract>, context: RequestContext) {
    this.current.managers.registers(request.id);
    return this.current.domain.registry.register(request, context);
  }

  @Serve(heartbeatContract, { role: 'active' })
  heartbeat(request: ParsedRequestOf<typeof heartbeatContract>, context: RequestContext) {
    const { registry, sites } = this.current.domain;
    sites.heard(request, context);
    return registry.heartbeat(request);
  }

  @Serve(enrolmentContract, { role: 'active' })
  enrolment(request: ParsedRequestOf<typeof enrolmentContract>, { deadline }: RequestContext) {
    const { host, network, cursor } = request;
    const { enrolments } = this.current.domain;
    if (network === undefined) return enrolments.of(host, deadline, cursor);
    return enrolments.one(host, network, deadline);
  }

  @Serve(declareNetworkContract, { role: 'active' })
  declareNetwork(request: ParsedRequestOf<typeof declareNetworkContract>, context: RequestContext) {
    return this.current.domain.declaredNetworks.declare(request, context);
  }

  @Serve(useNetworksContract, { role: 'active' })
  useNetworks(request: ParsedRequestOf<typeof useNetworksContract>, context: RequestContext) {
    return this.current.domain.declaredNetworks.use(request, context);
  }

  @Serve(reportStartContract, { role: 'active' })
  async reportStart(request: ParsedRequestOf<typeof reportStartContract>, context: RequestContext) {
    await this.current.domain.recordStart(request, context);
    return {};
  }

  @Serve(publishKeysContract, { role: 'active' })
  publishKeys(request: ParsedRequestOf<typeof publishKeysContract>, context: RequestContext) {
    return this.current.domain.hostKeys.publish(request, context);
  }

  @Serve(reportPathsContract, { role: 'active' })
  async reportPaths(request: ParsedRequestOf<typeof reportPathsContract>, context: RequestContext) {
    await this.current.domain.sites.report(request, context);
    return {};
  }

  @Serve(listHostKeysContract, { role: 'active' })
  listKeys(page: ParsedRequestOf<typeof listHostKeysContract>) {
    return this.current.domain.keyRotation.list(page);
  }

  @Serve(rotateHostKeysContract, { role: 'active' })
  rotateKeys(request: ParsedRequestOf<typeof rotateHostKeysContract>, context: RequestContext) {
    return this.current.domain.hostKeys.rotate(request, context);
  }

  @Serve(drainHostContract, { role: 'active' })
  async drain(request: ParsedRequestOf<typeof drainHostContract>, context: RequestContext) {
    const { registry, queries, removal } = this.current.domain;
    const host = await registry.drain(request, context);
    return { host: queries.host(host), remaining: await removal.preview(host.id, context) };
  }

  @Serve(updateHostContract, { role: 'active' })
  async update(request: ParsedRequestOf<typeof updateHostContract>, context: RequestContext) {
    const { registry, queries } = this.current.domain;
    return queries.host(await registry.update(request, context));
  }

  @Serve(setRelayContract, { role: 'active' })
  async setRelay(request: ParsedRequestOf<typeof setRelayContract>, context: RequestContext) {
    const { sites, queries } = this.current.domain;
    return queries.host(await sites.setRelay(request, context));
  }

  @Serve(removeHostContract, { role: 'active' })
  async remove(request: ParsedRequestOf<typeof removeHostContract>, context: RequestContext) {
    const { removal } = this.current.domain;
    if (!request.dryRun) return removal.remove(request.host, context, request.ifRevisions);
    const preview = await removal.preview(request.host, context);
    return { revision: preview.revision, releasedEndpoints: 0, preview };
  }

  @Serve(readmitHostContract, { role: 'active' })
  readmit({ host }: ParsedRequestOf<typeof readmitHostContract>, context: RequestContext) {
    return this.current.domain.removal.readmit(host, context);
  }
}
