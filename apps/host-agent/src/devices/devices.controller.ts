// Tells the registry this host's key for devices, and their handshakes.

import { Controller, Inject } from '@nestjs/common';
import { Agent } from '@skein/agent';
import { deviceKeyContract, devicePeersContract, type ParsedRequestOf } from '@skein/contracts';
import { Serve } from '@skein/service-boot';
import { DeviceKey } from './device-key';

@Controller()
export class AgentDevicesController {
  constructor(
    @Inject(Agent) private readonly agent: Agent,
    @Inject(DeviceKey) private readonly deviceKey: DeviceKey,
  ) {}

  @Serve(deviceKeyContract)
  key() {
    return { publicKey: this.deviceKey.publicKey() };
  }

  /** Reads the kernel, so the answer says who really can enter. */
  @Serve(devicePeersContract)
  async peers({ vni }: ParsedRequestOf<typeof devicePeersContract>) {
    const { kernel, netnsPrefix } = this.agent.state;
    const peers = (await kernel.peers(`${netnsPrefix}${vni}`)).map(
      ({ publicKey, endpoint, status }) => ({
        publicKey,
        lastHandshakeAt: status?.lastHandshakeMs,
        from: endpoint,
      }),
    );
    return { peers };
  }
}
