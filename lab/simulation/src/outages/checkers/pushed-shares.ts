// The committed shares that each host may be running from. They follow from the pushes that it got
// and confirmed, so no checker needs to look into an agent.

import type { Share } from '@skein/contracts';
import type { Host } from '../../system/host';
import type { CheckedWorld } from './checked-world';

/** A host syncs a push that only adds something within 200 ms after it has confirmed it. */
const syncedWithinMs = 500;

export class PushedShares {
  private readonly revisions = new Map<string, number[]>();
  private readonly pushedInLife = new Map<string, number>();
  /** The drains at each revision: whether each drained host has lost its traffic too. */
  private readonly drains = new Map<number, ReadonlyMap<string, boolean>>();

  constructor(private readonly world: CheckedWorld) {}

  took(revision: number): void {
    const { committed, hosts } = this.world;
    const drained = [...hosts.keys()]
      .flatMap((id) => committed.state.host(id) ?? [])
      .filter(({ isDraining }) => isDraining);
    this.drains.set(
      revision,
      new Map(drained.map(({ id, isTrafficDrained }) => [id, isTrafficDrained === true])),
    );
  }

  pushed(host: Host, revision: number): void {
    this.revisions.set(host.id, [...new Set([...this.revisionsOf(host), revision])]);
    this.pushedInLife.set(host.id, host.place.life);
  }

  confirmed(host: Host, revision: number): void {
    host.place.time.after(syncedWithinMs, () => {
      this.revisions.set(
        host.id,
        this.revisionsOf(host).filter((pushed) => pushed >= revision),
      );
    });
  }

  /** Whether this run of the agent has got a push. */
  hasHadPush({ id, place }: Host): boolean {
    return this.pushedInLife.get(id) === place.life;
  }

  revisionsOf({ id }: Host): readonly number[] {
    return this.revisions.get(id) ?? [0];
  }

  of(host: Host): (Share | undefined)[] {
    return [
      ...new Set(
        this.revisionsOf(host).map(
          (revision) => this.world.committed.shareAt(host.id, revision)?.share,
        ),
      ),
    ];
  }

  /** Whether `viewer` must take `host` out of its services. Undefined if both are right. */
  isTrafficDrained(viewer: Host, host: Host): boolean | undefined {
    const known = this.revisionsOf(viewer);
    const newer = this.revisionsOf(host).filter((revision) => revision > Math.min(...known));
    const views = new Set(
      [...known, ...newer].map((revision) => this.drains.get(revision)?.get(host.id) === true),
    );
    return views.size === 1 ? views.has(true) : undefined;
  }
}
