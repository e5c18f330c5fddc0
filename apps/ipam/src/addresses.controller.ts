// Commands for the actor of a network. Every replica accepts them, and passes them to the subjects of the actor, which only the replica
// with the active actor serves.

import { Controller, Inject } from '@nestjs/common';
import { AddressRouter } from '@skein/address-service';
import {
  actorBeliefContract,
  actorCommandContract,
  actorReloadContract,
  allocateContract,
  commandContract,
  commandEachContract,
  releaseContract,
  type ParsedRequestOf,
} from '@skein/contracts';
import { answerEach, type RequestContext } from '@skein/messaging';
import { Serve } from '@skein/service-boot';

@Controller()
export class IpamAddressesController {
  constructor(@Inject(AddressRouter) private readonly router: AddressRouter) {}

  @Serve(commandContract, { maxPending: 8_192 })
  command(request: ParsedRequestOf<typeof commandContract>, context: RequestContext) {
    return this.router.command(request, context);
  }

  @Serve(commandEachContract)
  commandEach(message: unknown, context: RequestContext) {
    return answerEach(this.command.bind(this))(message, context);
  }

  @Serve(allocateContract)
  allocate(request: ParsedRequestOf<typeof allocateContract>, context: RequestContext) {
    return this.router.allocate(request, context);
  }

  @Serve(releaseContract)
  release(request: ParsedRequestOf<typeof releaseContract>, context: RequestContext) {
    return this.router.release(request, context);
  }

  @Serve(actorCommandContract, { role: 'actor' })
  actorCommand(request: ParsedRequestOf<typeof actorCommandContract>, context: RequestContext) {
    return this.router.answerLocally(actorOf(context), request.command, context);
  }

  @Serve(actorBeliefContract, { role: 'actor' })
  actorBelief({ bucket }: ParsedRequestOf<typeof actorBeliefContract>, context: RequestContext) {
    return this.router.belief(actorOf(context), bucket);
  }

  @Serve(actorReloadContract, { role: 'actor' })
  actorReload(_: unknown, context: RequestContext) {
    return this.router.reload(actorOf(context));
  }
}

/** The network's id in `skein.v1.<service>.<id>.<verb>`. */
const actorOf = ({ subject }: RequestContext): string => subject.split('.')[3] ?? '';
