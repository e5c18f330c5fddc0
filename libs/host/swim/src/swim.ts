// A SWIM member. `step` takes one input, passes it to the part of the protocol that handles it, runs what is due and
// returns the effects. It uses no clock or sockets and throws only if the caller breaks the contract.

import { AntiEntropy } from './anti-entropy';
import { BroadcastQueue } from './broadcast-queue';
import type { SwimConfig } from './config';
import type { SwimEffects, SwimInput } from './contract';
import { changeHealth, emit, type SwimCore } from './core';
import { Gossiper } from './gossiper';
import { LocalHealth } from './local-health';
import { memberLimits, type Member, type MemberSelf } from './member';
import { MemberTable } from './member-table';
import type { SwimMessage } from './message';
import { announceSelf, hearAlive, hearDead, hearSuspect } from './opinions';
import { FailureDetector } from './probe';
import type { RandomSource } from './random';
import { ReachTable, type Reach } from './reach';
import { Suspicions } from './suspicions';
import { metaBytes } from './wire/message-codec';

/** Throws RangeError if the member can't be encoded in messages. */
function checkedSelf(self: MemberSelf): Member {
  const nameBytes = new TextEncoder().encode(self.name).length;
  if (nameBytes < 1 || nameBytes > memberLimits.nameBytes) {
    throw new RangeError(`a member's name must have 1 to ${memberLimits.nameBytes} bytes`);
  }
  if (new TextEncoder().encode(self.address).length > memberLimits.addressBytes) {
    throw new RangeError(`a member's address must have at most ${memberLimits.addressBytes} bytes`);
  }
  if (
    metaBytes(self.address, self.meta) > memberLimits.metaBytes ||
    Object.keys(self.meta.tags).length > memberLimits.tags
  ) {
    throw new RangeError(`a member's meta must have at most ${memberLimits.metaBytes} bytes`);
  }
  const { name, address, meta, incarnation = 1 } = self;
  return { name, address, incarnation, state: 'alive', meta };
}

export class Swim {
  readonly #core: SwimCore;
  readonly #prober: FailureDetector;
  readonly #gossiper: Gossiper;
  readonly #antiEntropy: AntiEntropy;
  #isStarted = false;
  /** When to call the next `tick`. Infinity if nothing is due. */
  wakeAtMs = Infinity;

  constructor(config: SwimConfig, self: MemberSelf, random: RandomSource) {
    this.#core = {
      config,
      random,
      table: new MemberTable(checkedSelf(self), random, 0),
      queue: new BroadcastQueue(),
      health: new LocalHealth(config.localHealthMax),
      suspicions: new Suspicions(),
      reach: new ReachTable(),
      now: -Infinity,
      heardAt: -Infinity,
      send: [],
      events: [],
    };
    this.#prober = new FailureDetector(this.#core);
    this.#gossiper = new Gossiper(this.#core);
    this.#antiEntropy = new AntiEntropy(this.#core);
  }

  get self(): Member {
    return this.#core.table.self;
  }

  get localHealth(): number {
    return this.#core.health.score;
  }

  /** All known members, including this one and those that recently died or left. */
  members(): readonly Member[] {
    return this.#core.table.members();
  }

  /** What this member's probes say about the network path to another one. */
  reach(name: string): Reach {
    return this.#core.reach.of(name);
  }

  /** Synchronous and deterministic: the same inputs and random numbers give the same effects. */
  step(input: SwimInput): SwimEffects {
    const core = this.#core;
    if (!this.#isStarted && input.kind !== 'start') throw new Error(`${input.kind} before start`);
    if (input.now < core.now) throw new Error(`time went back from ${core.now} to ${input.now}`);
    core.now = input.now;
    this.#dispatch(input);
    this.wakeAtMs = Math.max(core.now, this.#nextWake());
    const { send, events } = core;
    core.send = [];
    core.events = [];
    return { send, events, wakeAtMs: this.wakeAtMs };
  }

  #dispatch(input: SwimInput): void {
    switch (input.kind) {
      case 'start':
        if (this.#isStarted) throw new Error('started twice');
        this.#isStarted = true;
        this.#prober.start();
        this.#antiEntropy.start();
        return announceSelf(this.#core, this.self);
      case 'tick':
        return this.#tick(input.isBlocked === true);
      case 'receive':
        this.#excuseSilence();
        for (const message of input.messages) this.#receive(message, input.from, input.via);
        return;
      case 'join':
        return this.#antiEntropy.join(input.addresses);
      case 'updateTags':
        return this.#updateTags(input.tags);
    }
  }

  #receive(message: SwimMessage, from: string, via: 'datagram' | 'stream'): void {
    switch (message.kind) {
      case 'ping':
        return this.#prober.receivePing(message, from, via);
      case 'pingReq':
        return this.#prober.receivePingReq(message, from);
      case 'ack':
        return this.#prober.receiveAck(message.seq, from, via);
      case 'nack':
        return this.#prober.receiveNack(message.seq, from);
      case 'alive':
        return hearAlive(this.#core, message);
      case 'suspect':
        return hearSuspect(this.#core, message);
      case 'dead':
        return hearDead(this.#core, message);
      case 'pushPull':
        // Member tables are sent only over streams, so ignore them in datagrams.
        return via === 'stream' ? this.#antiEntropy.receive(message, from) : undefined;
    }
  }

  #tick(isBlocked: boolean): void {
    this.#excuseStall();
    this.#expireSuspicions();
    this.#prober.tick(isBlocked, () => this.#reap());
    this.#antiEntropy.tick(isBlocked);
    this.#gossiper.tick(isBlocked);
  }

  /**
   * After a late tick, answers may still be unread because this process did not run. So no deadline expires because
   * of it.
   */
  #excuseStall(): void {
    const core = this.#core;
    const lateMs = core.now - this.wakeAtMs;
    if (!(lateMs > core.config.stallMs) || this.wakeAtMs === Infinity) return;
    core.suspicions.shift(lateMs);
    this.#prober.shift(lateMs);
    changeHealth(core, 1);
  }

  /** No member was heard at all: more likely this one is disconnected than all others dead. */
  get #isSilent(): boolean {
    const { now, heardAt, config, table } = this.#core;
    return table.liveCount > 2 && now - heardAt > config.silenceMs;
  }

  #excuseSilence(): void {
    const core = this.#core;
    if (this.#isSilent) {
      core.suspicions.excuseSilence({ from: core.heardAt, to: core.now });
    }
    core.heardAt = core.now;
  }

  #expireSuspicions(): void {
    const core = this.#core;
    for (const name of core.suspicions.due(core.now, this.#isSilent)) {
      const member = core.table.get(name);
      if (member === undefined) continue;
      const { incarnation } = member;
      hearDead(core, { kind: 'dead', name, incarnation, accuser: this.self.name });
    }
  }

  #reap(): void {
    const core = this.#core;
    const gone = core.table.others((member, since) => {
      const isGone = member.state === 'dead' || member.state === 'left';
      return isGone && core.now - since >= core.config.deadRetentionMs;
    });
    for (const member of gone) {
      core.table.forget(member.name);
      core.reach.forget(member.name);
      emit(core, { kind: 'memberForgotten', member });
    }
  }

  #updateTags(tags: Readonly<Record<string, string>>): void {
    const { self } = this;
    const meta = { ...self.meta, tags };
    announceSelf(this.#core, checkedSelf({ ...self, meta, incarnation: self.incarnation + 1 }));
  }

  #nextWake(): number {
    const core = this.#core;
    const verdictAt = core.suspicions.nextAt(this.#isSilent);
    return Math.min(
      this.#prober.wakeAt,
      this.#gossiper.wakeAt,
      this.#antiEntropy.wakeAt,
      verdictAt,
    );
  }
}
