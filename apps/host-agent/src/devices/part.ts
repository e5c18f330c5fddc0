// Laptops and phones that enter a network through this host.

import type { HostState } from '@skein/agent';
import type { HostPart } from '../host-part';
import { DeviceEntries } from './device-entries';
import type { DeviceKey } from './device-key';
import { AgentDevicesController } from './devices.controller';

export function devicesPart({ kernel, netnsPrefix }: HostState, key: DeviceKey): HostPart {
  const entries = new DeviceEntries(key, kernel, netnsPrefix);
  return { controllers: [AgentDevicesController], providers: [entries] };
}
