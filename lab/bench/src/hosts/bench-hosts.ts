// `bench hosts`: measures the real services with many simulated hosts, in a new cluster for each size. Runs as the first process in private
// namespaces.

import { join } from 'node:path';
import { SkeinError } from '@skein/contracts';
import { describeMachine, type Machine } from '../machine';
import type { WorldSettings } from '../world-settings';
import { MeasuredPlane } from './measured-plane';
import { hostsPerNetwork, HostsRun, type HostsRow } from './hosts-run';

export interface HostsTask {
  /** Numbers of hosts. */
  readonly sizes: readonly number[];
  readonly quick: boolean;
}

export interface HostsReport {
  readonly what: 'hosts';
  readonly machine: Machine;
  readonly rows: readonly HostsRow[];
}

const maxHosts = 10_000;

export class HostsBench {
  #plane: MeasuredPlane | undefined;

  constructor(
    private readonly settings: WorldSettings & HostsTask,
    private readonly progress: (text: string) => void,
  ) {}

  async run(): Promise<HostsReport> {
    const { settings, progress } = this;
    const { dataDir, natsServer, sizes, quick } = settings;
    const machine = describeMachine({ folder: dataDir, natsServer, etcd: null });
    const rows: HostsRow[] = [];
    for (const hosts of sizes) {
      const plane = new MeasuredPlane({ ...settings, dataDir: join(dataDir, String(hosts)) });
      this.#plane = plane;
      await plane.start();
      const messenger = await plane.connectAs('people');
      const run = new HostsRun(plane, messenger, { hosts, quick, progress });
      rows.push(await run.run());
      await Promise.all([run.stop(), messenger.drain()]);
      await plane.stop();
    }
    return { what: 'hosts', machine, rows };
  }

  async stop(): Promise<void> {
    await this.#plane?.stop();
  }
}

export function hostCountsOf(text: string): number[] {
  const sizes = text.split(',').map(Number);
  const isValid = (size: number): boolean =>
    Number.isInteger(size) && size >= hostsPerNetwork && size <= maxHosts;
  if (sizes.every(isValid)) return sizes;
  const message = `Invalid sizes '${text}': expected numbers from ${hostsPerNetwork} to ${maxHosts}, such as 100,1000`;
  throw new SkeinError('invalid_request', message, { field: 'hosts' });
}
