// Requests about networks and their subnets, which need no actor.

import { Controller, Inject } from '@nestjs/common';
import { AddressRouter, addSubnet, changeNetwork, NetworkCatalog } from '@skein/address-service';
import {
  addSubnetContract,
  auditContract,
  changeNetworkContract,
  createNetworkContract,
  deleteNetworkContract,
  excludeContract,
  includeContract,
  listExclusionsContract,
  networkDefaultsContract,
  poolSettingsContract,
  usageContract,
  type ParsedRequestOf,
} from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import { Serve } from '@skein/service-boot';
import { AuditCollector } from './audit-collector';
import { UsageReport } from './usage-report';

@Controller()
export class IpamNetworksController {
  constructor(
    @Inject(NetworkCatalog) private readonly catalog: NetworkCatalog,
    @Inject(AddressRouter) private readonly router: AddressRouter,
    @Inject(UsageReport) private readonly usageReport: UsageReport,
    @Inject(AuditCollector) private readonly auditCollector: AuditCollector,
  ) {}

  @Serve(createNetworkContract)
  create(spec: ParsedRequestOf<typeof createNetworkContract>, context: RequestContext) {
    return this.catalog.create(spec, context);
  }

  @Serve(changeNetworkContract)
  change(request: ParsedRequestOf<typeof changeNetworkContract>, context: RequestContext) {
    return changeNetwork({ catalog: this.catalog, router: this.router }, request, context);
  }

  @Serve(networkDefaultsContract)
  defaults(request: ParsedRequestOf<typeof networkDefaultsContract>, context: RequestContext) {
    return this.catalog.defaults(request, context);
  }

  @Serve(deleteNetworkContract)
  delete(request: ParsedRequestOf<typeof deleteNetworkContract>, context: RequestContext) {
    return this.catalog.delete(request, context);
  }

  @Serve(addSubnetContract)
  addSubnet(request: ParsedRequestOf<typeof addSubnetContract>, context: RequestContext) {
    return addSubnet({ catalog: this.catalog, router: this.router }, request, context);
  }

  @Serve(poolSettingsContract)
  poolSettings() {
    return { ...this.catalog.listPools(), restMs: this.router.restMs };
  }

  @Serve(listExclusionsContract)
  listExclusions(_: unknown, context: RequestContext) {
    return this.catalog.listExclusions(context);
  }

  @Serve(excludeContract)
  exclude(request: ParsedRequestOf<typeof excludeContract>, context: RequestContext) {
    return this.catalog.exclude(request, context);
  }

  @Serve(includeContract)
  include(request: ParsedRequestOf<typeof includeContract>, context: RequestContext) {
    return this.catalog.include(request, context);
  }

  @Serve(usageContract)
  usage(request: ParsedRequestOf<typeof usageContract>, context: RequestContext) {
    return this.usageReport.read(request, context);
  }

  @Serve(auditContract)
  audit(request: ParsedRequestOf<typeof auditContract>, context: RequestContext) {
    return this.auditCollector.audit(request, context);
  }
}
