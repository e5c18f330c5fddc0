// skein bench devices: a device's speed, and what many devices and records cost containers.

import { benchDevices } from '@skein/bench';
import { figureTable, show, type BenchOptions } from './bench';

export async function benchDevicesCommand(options: BenchOptions): Promise<void> {
  const { run, quick, rounds = quick ? 1 : 10, duration: seconds = quick ? 1 : 2 } = options;
  const crowd = quick ? { devices: 20, records: 200 } : { devices: 1_000, records: 10_000 };
  const report = await benchDevices({ ...run, ...crowd, rounds, seconds });
  show(options, report, ({ throughput, crowd: rows, devices, records }, out) => [
    figureTable(throughput, 'plain WireGuard', out),
    figureTable(rows, 'empty network', out),
    `the second table is of a network with ${devices} devices and ${records} records`,
  ]);
}
