// The list of managers: reading it, promoting and demoting hosts, and the reports of agents.

import { Controller, Inject, UseGuards } from '@nestjs/common';
import {
  changeRoleContract,
  followManagersContract,
  listManagersContract,
  recordManagersContract,
  rollOutSecretsContract,
  setLayoutContract,
  type ParsedRequestOf,
} from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import { Serve } from '@skein/service-boot';
import { ActivationGuard, CurrentDomain } from '../current-domain';

@Controller()
@UseGuards(ActivationGuard)
export class RegistryManagersController {
  constructor(@Inject(CurrentDomain) private readonly current: CurrentDomain) {}

  @Serve(listManagersContract, { role: 'active' })
  list() {
    return this.current.managers.list();
  }

  @Serve(recordManagersContract, { role: 'active' })
  record({ managers, layout }: ParsedRequestOf<typeof recordManagersContract>) {
    return this.current.managers.record(managers, layout);
  }

  @Serve(changeRoleContract, { role: 'active' })
  changeRole(request: ParsedRequestOf<typeof changeRoleContract>, context: RequestContext) {
    return this.current.managers.changeRole(request, context);
  }

  @Serve(setLayoutContract, { role: 'active' })
  setLayout(request: ParsedRequestOf<typeof setLayoutContract>, context: RequestContext) {
    return this.current.managers.setLayout(request, context);
  }

  @Serve(rollOutSecretsContract, { role: 'active' })
  async rollOut(rollout: ParsedRequestOf<typeof rollOutSecretsContract>) {
    await this.current.managers.rollOut(rollout);
    return {};
  }

  @Serve(followManagersContract, { role: 'active' })
  follow(report: ParsedRequestOf<typeof followManagersContract>) {
    return this.current.managers.follow(report);
  }
}
