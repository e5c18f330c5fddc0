// The requests that ipam answers, with their handlers.

import {
  addSubnetContract,
  allocateContract,
  allocateWithContract,
  auditContract,
  commandContract,
  commandEachContract,
  createNetworkContract,
  deleteNetworkContract,
  excludeContract,
  includeContract,
  listExclusionsContract,
  releaseContract,
  usageContract,
  type ParsedRequestOf,
} from '@skein/contracts';
import type { AddressRouter, NetworkCatalog } from '@skein/address-service';
import { answerEach, type Messenger, type Serving } from '@skein/messaging';
import type { AuditCollector } from './audit-collector';
import type { UsageReport } from './usage-report';

export interface RequestHandlers {
  readonly messenger: Pick<Messenger, 'serve'>;
  readonly catalog: NetworkCatalog;
  readonly addresses: AddressRouter;
  readonly usageReport: UsageReport;
  readonly auditCollector: AuditCollector;
}

type Command = ParsedRequestOf<typeof commandContract>;

export function serveIpam(handlers: RequestHandlers): Serving[] {
  const { messenger, catalog, addresses, usageReport, auditCollector } = handlers;
  return [
    messenger.serve(createNetworkContract, (spec, context) => catalog.create(spec, context)),
    messenger.serve(deleteNetworkContract, (request, context) => catalog.delete(request, context)),
    messenger.serve(addSubnetContract, async (request, context) => {
      const added = await catalog.addSubnet(request, context);
      await addresses.renew(added.network.id);
      return added;
    }),
    messenger.serve(listExclusionsContract, (_, context) => catalog.listExclusions(context)),
    messenger.serve(excludeContract, (request, context) => catalog.exclude(request, context)),
    messenger.serve(includeContract, (request, context) => catalog.include(request, context)),
    messenger.serve(allocateContract, (request, context) => addresses.allocate(request, context)),
    messenger.serve(allocateWithContract, async (request, context) => ({
      ...(await addresses.allocate(request, context)),
      isRiderWritten: false,
    })),
    messenger.serve(commandContract, (request, context) => addresses.command(request, context), {
      maxPending: 8_192,
    }),
    messenger.serve(
      commandEachContract,
      answerEach((request: Command, context) => addresses.command(request, context)),
    ),
    messenger.serve(releaseContract, (request, context) => addresses.release(request, context)),
    messenger.serve(usageContract, (request, context) => usageReport.read(request, context)),
    messenger.serve(auditContract, (request, context) => auditCollector.audit(request, context)),
  ];
}
