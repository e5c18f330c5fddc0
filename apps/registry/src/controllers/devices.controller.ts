// The devices and the DNS records of networks. Lists are also answered while the store is full.

import { Controller, Inject, UseGuards } from '@nestjs/common';
import {
  addDeviceContract,
  changeRecordsContract,
  listDevicesContract,
  listRecordsContract,
  removeDeviceContract,
  type ParsedRequestOf,
} from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import { Serve } from '@skein/service-boot';
import { ActivationGuard, CurrentDomain } from '../current-domain';

@Controller()
export class RegistryDevicesController {
  constructor(@Inject(CurrentDomain) private readonly current: CurrentDomain) {}

  @Serve(listDevicesContract, { role: 'active' })
  listDevices(request: ParsedRequestOf<typeof listDevicesContract>, context: RequestContext) {
    return this.current.domain.deviceViews.list(request, context);
  }

  @Serve(addDeviceContract, { role: 'active' })
  @UseGuards(ActivationGuard)
  addDevice(request: ParsedRequestOf<typeof addDeviceContract>, context: RequestContext) {
    return this.current.domain.devices.add(request, context);
  }

  @Serve(removeDeviceContract, { role: 'active' })
  @UseGuards(ActivationGuard)
  removeDevice(request: ParsedRequestOf<typeof removeDeviceContract>, context: RequestContext) {
    return this.current.domain.devices.remove(request, context);
  }

  @Serve(listRecordsContract, { role: 'active' })
  listRecords(request: ParsedRequestOf<typeof listRecordsContract>, context: RequestContext) {
    return this.current.domain.dnsRecords.list(request, context);
  }

  @Serve(changeRecordsContract, { role: 'active' })
  @UseGuards(ActivationGuard)
  changeRecords(request: ParsedRequestOf<typeof changeRecordsContract>, context: RequestContext) {
    return this.current.domain.dnsRecords.change(request, context);
  }
}
