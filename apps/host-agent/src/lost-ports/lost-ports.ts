// Names the programs that have ports which the agent needs. The agent goes on without those ports,
// and takes each as soon as it is free.

import type { PortHolder } from '@skein/machine';
import { fault, type Fault } from '@skein/problems';

export interface LostPort {
  readonly port: number;
  readonly id: 'port_lost.gossip' | 'port_lost.kernel';
  /** Whether this socket is in the way. */
  readonly isInTheWay: (holder: PortHolder) => boolean;
}

export class LostPorts {
  faults: readonly Fault[] = [];

  constructor(
    private readonly lost: () => readonly LostPort[],
    private readonly holders: (port: number) => Promise<readonly PortHolder[]>,
  ) {}

  /** To be called regularly. Never rejects. */
  async check(): Promise<void> {
    const faults = this.lost().map(async ({ port, id, isInTheWay }): Promise<Fault> => {
      const holder = (await this.holders(port).catch(() => [])).find(isInTheWay);
      return fault(id, { holder: holder?.name ?? 'another program', port: holder?.port ?? port });
    });
    this.faults = await Promise.all(faults);
  }
}
