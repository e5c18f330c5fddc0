// P4: the data plane outlives the control plane. Two containers that could reach each other must stay connected while both live, their
// machines run and their kernels are not changed by hand.

import { lostBetween, pluggedOn, type KernelPlace, type Plugged } from '../reach';
import type { SystemViolations } from '../rules';

export class DataPlane {
  /** Pairs of sandboxes that could reach each other at the last check. */
  private talking = new Set<string>();
  pairsSeen = 0;

  constructor(
    private readonly violations: SystemViolations,
    private readonly hosts: ReadonlyMap<string, KernelPlace>,
    /** Whether the container should be connected: it was attached, and no detach was requested. */
    private readonly isWanted: (sandbox: string) => boolean,
    /** Whether the network silences its containers when their agent stops. */
    private readonly isFenced: (netns: string) => boolean,
    /** Whether the sender's host still takes the receiver for an earlier container. */
    private readonly isMistaken: (from: Plugged, to: Plugged) => boolean = () => false,
  ) {}

  /** The kernel was changed by hand or the machine is off: its pairs are ignored until they are connected again. */
  harmed(hostId: string): void {
    const rest = [...this.talking].filter((pair) => !pair.split(' ').includes(hostId));
    this.talking = new Set(rest);
  }

  look(): void {
    const live = [...this.hosts.values()]
      .flatMap((host) => pluggedOn(host))
      .filter(({ sandbox, netns }) => this.isWanted(sandbox) && !this.isFenced(netns));
    const talking = new Set<string>();
    for (const from of live) {
      for (const to of live) {
        if (from === to || from.netns !== to.netns) continue;
        this.pairsSeen += 1;
        const lost = lostBetween(this.hosts, from, to);
        const pair = pairOf(from, to);
        const wasTalking = this.talking.has(pair);
        if (lost === null && (wasTalking || !this.isMistaken(from, to))) talking.add(pair);
        else if (lost !== null && wasTalking) this.violations.report('P4', `${pair}: ${lost}`);
      }
    }
    // A container that lost its interface is not in `live`.
    const plugged = new Set(live.map(({ sandbox }) => sandbox));
    for (const pair of this.talking) {
      for (const sandbox of pair.split(' ').filter((part) => part.startsWith('/'))) {
        if (!plugged.has(sandbox) && this.isWanted(sandbox)) {
          this.violations.report('P4', `${sandbox} has lost its interface`);
        }
      }
    }
    this.talking = talking;
  }
}

function pairOf(from: Plugged, to: Plugged): string {
  return `${from.host} ${from.sandbox} ${to.host} ${to.sandbox}`;
}
