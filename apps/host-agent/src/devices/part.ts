// Laptops and phones that enter a network through this host.

import type { HostPart } from '../host-part';
import type { DeviceKey } from './device-key';
import { AgentDevicesController } from './devices.controller';

export function devicesPart(key: DeviceKey): HostPart {
  return { controllers: [AgentDevicesController], providers: [key] };
}
