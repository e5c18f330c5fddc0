// Sends queued opinions to a few random members at each interval. It is idle while there is nothing to send, or no
// member to send it to. The first opinion after an idle period is sent at once.

import { sendPacket, type SwimCore } from './core';
import { isLive, type Member } from './member';

export class Gossiper {
  #nextAt = 0;
  #isHeld = false;

  constructor(private readonly core: SwimCore) {}

  get wakeAt(): number {
    const { queue, table } = this.core;
    if (this.#isHeld) return Infinity;
    return queue.size > 0 && table.size > 1 ? this.#nextAt : Infinity;
  }

  tick(isBlocked: boolean): void {
    const core = this.core;
    this.#isHeld &&= isBlocked;
    if (core.now < this.wakeAt) return;
    this.#isHeld = isBlocked;
    this.#nextAt = core.now + core.config.gossipIntervalMs;
    const hears = (member: Member, since: number): boolean => this.#hears(member, since);
    for (const hearer of core.table.drawOthers(core.config.fanout, hears)) {
      sendPacket(core, hearer.address, []);
    }
  }

  /** Dead members receive gossip for a while, so that they can refute their death. */
  #hears(member: Member, since: number): boolean {
    const { now, config } = this.core;
    return isLive(member) || (member.state === 'dead' && now - since < config.gossipToTheDeadMs);
  }
}
