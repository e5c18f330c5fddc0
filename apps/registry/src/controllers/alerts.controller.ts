// The receivers of alerts.

import { Controller, Inject, UseGuards } from '@nestjs/common';
import {
  listAlertsContract,
  removeAlertContract,
  setAlertContract,
  testAlertContract,
  type ParsedRequestOf,
} from '@skein/contracts';
import { Serve } from '@skein/service-boot';
import { ActivationGuard, CurrentDomain } from '../current-domain';

@Controller()
@UseGuards(ActivationGuard)
export class RegistryAlertsController {
  constructor(@Inject(CurrentDomain) private readonly current: CurrentDomain) {}

  @Serve(listAlertsContract, { role: 'active' })
  list() {
    return this.current.alerts.list();
  }

  @Serve(setAlertContract, { role: 'active' })
  set(spec: ParsedRequestOf<typeof setAlertContract>) {
    return this.current.alerts.set(spec);
  }

  @Serve(removeAlertContract, { role: 'active' })
  async remove({ alert }: ParsedRequestOf<typeof removeAlertContract>) {
    await this.current.alerts.remove(alert);
    return {};
  }

  @Serve(testAlertContract, { role: 'active' })
  test({ alert }: ParsedRequestOf<typeof testAlertContract>) {
    return this.current.alerts.test(alert);
  }
}
