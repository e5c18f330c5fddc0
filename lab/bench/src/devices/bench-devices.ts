// `bench devices`: the speed beside plain WireGuard, and what many devices and records cost.

import { demandRoot, type BenchRun } from '../bench-run';
import { withStack } from '../stack/bench-stack';
import { crowdRows, type Crowd } from './crowd';
import { throughputRows } from './throughput';

export interface DevicesOptions extends BenchRun, Crowd {
  /** The duration of each transfer. */
  readonly seconds: number;
}

export function benchDevices(options: DevicesOptions) {
  const { devices, records, progress } = options;
  demandRoot('devices');
  return withStack({ ...options, hosts: 2 }, async (stack, machine) => {
    progress('transfer through both tunnels');
    const throughput = await throughputRows(stack, options);
    progress(`add ${devices} devices and ${records} records, and measure beside them`);
    const crowd = await crowdRows(stack, options);
    return { what: 'devices', machine, devices, records, throughput, crowd };
  });
}
