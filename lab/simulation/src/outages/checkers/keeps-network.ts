// P14: only its runtime or an operator's command takes a running container's network away. This is
// checked at each change of a kernel, without any grace time.

import { bare } from '../../system/committed';
import { pluggedOn } from '../../system/reach';
import { addressesOf, type Endpoint } from '../docker/container';
import type { DockerHost } from '../docker/docker-host';
import type { CheckedWorld } from './checked-world';

export class KeepsNetwork {
  /** The runs that have lost their interface. */
  readonly unplugged = new WeakSet<Endpoint>();
  /** The last host that the store has given each address to. */
  private readonly lastHolders = new Map<string, string>();

  constructor(private readonly world: CheckedWorld) {}

  /** To be called after each revision. */
  took(): void {
    const { state } = this.world.committed;
    for (const { host, addresses } of [...state.endpoints(), ...state.allKept()])
      for (const address of addresses) this.lastHolders.set(bare(address), host);
    for (const { record } of state.services())
      for (const address of record?.addresses ?? []) this.lastHolders.delete(bare(address));
    // An operator who removes a host takes all its addresses.
    for (const [address, host] of this.lastHolders)
      if (state.host(host) === undefined) this.lastHolders.delete(address);
  }

  look(host: DockerHost): void {
    const bySandbox = new Map(pluggedOn(host).map((plugged) => [plugged.sandbox, plugged]));
    for (const { run, spec } of host.engine.containers) {
      if (run === undefined || this.unplugged.has(run)) continue;
      const addresses = addressesOf(run);
      const plugged = bySandbox.get(run.sandbox);
      const isIntact =
        plugged?.mac === run.mac &&
        plugged.addresses[0] === addresses[0] &&
        host.kernel.get(plugged.netns, 'port', plugged.veth)?.isUp === true;
      if (isIntact) continue;
      this.unplugged.add(run);
      // P1 comes first: an address that has gone to another holder must not answer here.
      if (addresses.some((address) => this.lastHolders.get(bare(address)) !== host.id)) continue;
      this.world.violations.report(
        'P14',
        `${spec.name} on ${host.id} runs, and has lost its interface with ${addresses}`,
      );
    }
  }
}
