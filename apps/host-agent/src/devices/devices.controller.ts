// Tells the registry this host's key for devices, and their handshakes.

import { Controller, Inject } from '@nestjs/common';
import { deviceKeyContract, devicePeersContract, type ParsedRequestOf } from '@skein/contracts';
import { Serve } from '@skein/service-boot';
import { DeviceEntries } from './device-entries';

@Controller()
export class AgentDevicesController {
  constructor(@Inject(DeviceEntries) private readonly entries: DeviceEntries) {}

  @Serve(deviceKeyContract)
  key() {
    return { publicKey: this.entries.key.publicKey() };
  }

  @Serve(devicePeersContract)
  async peers({ vni }: ParsedRequestOf<typeof devicePeersContract>) {
    return { peers: await this.entries.peers(vni) };
  }
}
