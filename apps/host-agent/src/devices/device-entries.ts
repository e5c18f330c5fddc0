// What the registry asks a host through which devices enter.

import type { DevicePeer } from '@skein/contracts';
import type { Kernel } from '@skein/kernel';
import type { DeviceKey } from './device-key';

export class DeviceEntries {
  constructor(
    readonly key: DeviceKey,
    private readonly kernel: Pick<Kernel, 'peers'>,
    private readonly netnsPrefix: string,
  ) {}

  /** Reads the kernel, so the answer says who really can enter. */
  async peers(vni: number): Promise<DevicePeer[]> {
    const found = await this.kernel.peers(`${this.netnsPrefix}${vni}`);
    return found.map(({ publicKey, endpoint, status }) => ({
      publicKey,
      lastHandshakeAt: status?.lastHandshakeMs,
      from: endpoint,
    }));
  }
}
