// Network cuts with nftables on the underlay's bridge: a port can't send (mute), can't receive (deaf), or loses only its NATS connection
// (unsteered). The rules are in the test cluster's network namespace and disappear with it.

import type { Stack } from '@skein/harness';

const table = 'bridge skein-chaos';
const natsPort = 4222;

/** These chains run before and after all others on the bridge. */
const rules = `table ${table} {
  set mute { type ifname; }
  set deaf { type ifname; }
  set unsteered { type ifname; }
  chain arriving {
    type filter hook prerouting priority -300; policy accept;
    iifname @mute drop
    iifname @unsteered tcp dport ${natsPort} drop
  }
  chain leaving {
    type filter hook postrouting priority 300; policy accept;
    oifname @deaf drop
    oifname @unsteered tcp sport ${natsPort} drop
  }
}`;

export type CutSet = 'mute' | 'deaf' | 'unsteered';

export class Cuts {
  private constructor(private readonly world: Stack) {}

  /** Null if nft is not installed. */
  static async prepare(world: Stack): Promise<Cuts | null> {
    const there = await world.run(['nft', '--version']).catch(() => null);
    if (there?.code !== 0) return null;
    await world.output(['nft', rules]);
    return new Cuts(world);
  }

  async begin(sets: readonly CutSet[], port: string): Promise<void> {
    const commands = sets.map((set) => `add element ${table} ${set} { "${port}" }`);
    await this.world.output(['nft', commands.join('; ')]);
  }

  async end(sets: readonly CutSet[], port: string): Promise<void> {
    const commands = sets.map((set) => `delete element ${table} ${set} { "${port}" }`);
    await this.world.output(['nft', commands.join('; ')]);
  }
}
