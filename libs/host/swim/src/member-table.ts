// All known members, including this one, and the order in which they are probed.

import { isLive, type Member } from './member';
import { drawBelow, drawSome, shuffle, type RandomSource } from './random';

export interface Entry {
  member: Member;
  stateSince: number;
}

export class MemberTable {
  readonly selfName: string;
  readonly #entries = new Map<string, Entry>();
  /**
   * The other members in this round's order. New ones are inserted at random, so that members that join together
   * don't synchronize.
   */
  readonly #round: string[] = [];
  #next = 0;
  #live = 0;
  #dead = 0;

  constructor(
    self: Member,
    private readonly random: RandomSource,
    now: number,
  ) {
    this.selfName = self.name;
    this.#entries.set(self.name, { member: self, stateSince: now });
    this.#live = 1;
  }

  get self(): Member {
    return (this.#entries.get(this.selfName) as Entry).member;
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Alive and suspected members including this one: the N of the formulas. */
  get liveCount(): number {
    return this.#live;
  }

  get deadCount(): number {
    return this.#dead;
  }

  get(name: string): Member | undefined {
    return this.#entries.get(name)?.member;
  }

  /** How long a member has been in its state. 0 if it is unknown. */
  stateAgeMs(name: string, now: number): number {
    const entry = this.#entries.get(name);
    return entry === undefined ? 0 : now - entry.stateSince;
  }

  members(): Member[] {
    return Array.from(this.#entries.values(), (entry) => entry.member);
  }

  /** All other members accepted by `accept`. */
  others(accept: (member: Member, stateSince: number) => boolean): Member[] {
    const found: Member[] = [];
    for (const { member, stateSince } of this.#entries.values()) {
      if (member.name !== this.selfName && accept(member, stateSince)) found.push(member);
    }
    return found;
  }

  /** Up to `count` random members among those accepted by `accept`. */
  drawOthers(count: number, accept: (member: Member, stateSince: number) => boolean): Member[] {
    const drawn: Member[] = [];
    // Usually most members are accepted, so a few random picks are cheaper than checking all.
    for (let tries = 4 * count; tries > 0 && drawn.length < count; tries -= 1) {
      const name = this.#round[drawBelow(this.random, Math.max(1, this.#round.length))];
      const entry = name === undefined ? undefined : this.#entries.get(name);
      if (entry === undefined || drawn.includes(entry.member)) continue;
      if (accept(entry.member, entry.stateSince)) drawn.push(entry.member);
    }
    if (drawn.length === count) return drawn;
    return drawSome(this.random, this.others(accept), count);
  }

  /** Adds or replaces a member. If its state changes, the time in that state starts now. */
  put(member: Member, now: number): void {
    const entry = this.#entries.get(member.name);
    if (entry === undefined) {
      this.#entries.set(member.name, { member, stateSince: now });
      this.#insertIntoRound(member.name);
    } else {
      this.#count(entry.member, -1);
      if (entry.member.state !== member.state) entry.stateSince = now;
      entry.member = member;
    }
    this.#count(member, 1);
  }

  /**
   * The next live member of the round, or null. After the last one, the order is shuffled and `reap` removes expired
   * members.
   */
  nextProbeTarget(reap: () => void): Member | null {
    for (let looks = this.#round.length + 1; looks > 0; looks -= 1) {
      if (this.#next >= this.#round.length) {
        reap();
        shuffle(this.random, this.#round);
        this.#next = 0;
      }
      const name = this.#round[this.#next];
      if (name === undefined) return null;
      this.#next += 1;
      const member = this.get(name);
      if (member !== undefined && isLive(member)) return member;
    }
    return null;
  }

  forget(name: string): void {
    const entry = this.#entries.get(name);
    if (entry === undefined || name === this.selfName) return;
    this.#count(entry.member, -1);
    this.#entries.delete(name);
    const index = this.#round.indexOf(name);
    this.#round.splice(index, 1);
    if (index < this.#next) this.#next -= 1;
  }

  #insertIntoRound(name: string): void {
    const index = drawBelow(this.random, this.#round.length + 1);
    this.#round.splice(index, 0, name);
    // A member inserted before the current position is probed in the next round, so that no other is probed twice.
    if (index < this.#next) this.#next += 1;
  }

  #count(member: Member, by: number): void {
    if (isLive(member)) this.#live += by;
    if (member.state === 'dead') this.#dead += by;
  }
}
