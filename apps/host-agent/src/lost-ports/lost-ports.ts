// Names the programs that have ports which the agent needs. The agent goes on without those ports,
// and takes each as soon as it is free.

import { noNetwork, type AgentFault } from '@skein/contracts';
import type { PortHolder } from '@skein/machine';

export interface LostPort {
  readonly port: number;
  /** What does not work, and what to do. */
  readonly effect: string;
  /** Whether this socket is in the way. */
  readonly isInTheWay: (holder: PortHolder) => boolean;
}

export class LostPorts {
  faults: readonly AgentFault[] = [];

  constructor(
    private readonly lost: () => readonly LostPort[],
    private readonly holders: (port: number) => Promise<readonly PortHolder[]>,
  ) {}

  /** To be called regularly. Never rejects. */
  async check(): Promise<void> {
    const faults = this.lost().map(async ({ port, effect, isInTheWay }): Promise<AgentFault> => {
      const holder = (await this.holders(port).catch(() => [])).find(isInTheWay);
      const message = `${holder?.name ?? 'another program'} has port ${holder?.port ?? port}, so ${effect}`;
      return { vni: noNetwork, code: 'port_lost', message };
    });
    this.faults = await Promise.all(faults);
  }
}
