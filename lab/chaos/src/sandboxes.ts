// The sandboxes of a run: network namespaces with a socket of the prober. One client at a time uses a sandbox; some are recreated between
// uses. A reboot of the host removes its sandboxes.

import type { Stack } from '@skein/harness';
import type { Random } from '@skein/simulation';
import { netnsOfContainer } from '@skein/local-cluster';
import { sandboxes, type Sandbox } from './plan';
import type { Prober } from './prober';

interface Slot extends Sandbox {
  /** Counts how often it was created; part of the namespace's name. */
  life: number;
  state: 'free' | 'taken' | 'away';
}

export interface Taken {
  readonly name: string;
  readonly host: string;
  readonly netns: string;
  readonly life: number;
}

export class Sandboxes {
  readonly #slots: Slot[] = sandboxes.map((one) => ({ ...one, life: 0, state: 'away' }));

  constructor(
    private readonly world: Stack,
    private readonly prober: Prober,
  ) {}

  async open(): Promise<void> {
    for (const slot of this.#slots) await this.#make(slot);
  }

  take(host: string, random: Random): Taken | undefined {
    const free = this.#slots.filter((slot) => slot.host === host && slot.state === 'free');
    if (free.length === 0) return undefined;
    const slot = random.pick(free);
    slot.state = 'taken';
    return this.#taken(slot);
  }

  /** Whether the sandbox still exists as it was taken. */
  has({ name, life }: Taken): boolean {
    return this.#slots.some(
      (slot) => slot.name === name && slot.life === life && slot.state === 'taken',
    );
  }

  /** Returns a sandbox after use. Does nothing if it was removed since. */
  async giveBack({ name, life }: Taken, shouldRecreate: boolean): Promise<void> {
    const slot = this.#slots.find((one) => one.name === name);
    if (slot === undefined || slot.life !== life || slot.state !== 'taken') return;
    if (!shouldRecreate) {
      slot.state = 'free';
      return;
    }
    slot.state = 'away';
    await this.#unmake(slot);
    await this.#make(slot);
  }

  /** Removes all sandboxes of a host, used or not. */
  async lose(host: string): Promise<void> {
    const lost = this.#slots.filter((slot) => slot.host === host && slot.state !== 'away');
    for (const slot of lost) slot.state = 'away';
    for (const slot of lost) await this.#unmake(slot);
  }

  /** Recreates the removed sandboxes of a host. */
  async bringBack(host: string): Promise<void> {
    for (const slot of this.#slots) {
      if (slot.host === host && slot.state === 'away') await this.#make(slot);
    }
  }

  #taken({ name, host, life }: Slot): Taken {
    const netns = `/run/netns/${netnsOfContainer(containerOf(name, life))}`;
    return { name, host, netns, life };
  }

  async #make(slot: Slot): Promise<void> {
    slot.life += 1;
    const name = containerOf(slot.name, slot.life);
    const { netns } = await this.world.cluster.control.call('addContainer', { name });
    await this.prober.open(slot.name, netns);
    slot.state = 'free';
  }

  async #unmake(slot: Slot): Promise<void> {
    this.prober.close(slot.name);
    const name = containerOf(slot.name, slot.life);
    await this.world.cluster.control.call('removeContainer', { name });
  }
}

const containerOf = (name: string, life: number): string => `${name}-${life}`;
