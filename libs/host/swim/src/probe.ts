// The failure detector: probes one member at a time, first directly, then through helpers. Also answers the probe
// requests of others.

import { changeHealth, emit, sendPacket, type SwimCore } from './core';
import { indirectTimeoutRatio } from './formulas';
import { isLive, type Member } from './member';
import type { PingMessage, PingReqMessage, SwimMessage } from './message';
import { hearSuspect } from './opinions';

interface RunningProbe {
  readonly seq: number;
  readonly target: Member;
  sentAt: number;
  /** When to ask helpers. Null once they have been asked. */
  indirectAt: number | null;
  deadlineAt: number;
  expectedNacks: number;
  readonly nacks: Set<string>;
  streamAcked: boolean;
}

/** A probe on behalf of another member. */
interface ProbeRequest {
  readonly origin: string;
  readonly originSeq: number;
  nackAt: number | null;
  expiresAt: number;
}

/** Simultaneous probes on behalf of others. Further requests are ignored. */
const maxRequests = 1_024;

export class FailureDetector {
  #seq = 0;
  #running: RunningProbe | null = null;
  #nextAt = Infinity;
  #isHeld = false;
  readonly #requests = new Map<number, ProbeRequest>();

  constructor(private readonly core: SwimCore) {}

  start(): void {
    this.#nextAt = this.core.now + this.core.random() * this.core.config.probeIntervalMs;
  }

  get wakeAt(): number {
    let wakeAt = this.#isHeld ? Infinity : this.#probeWakeAt;
    for (const request of this.#requests.values()) {
      wakeAt = Math.min(wakeAt, request.nackAt ?? Infinity, request.expiresAt);
    }
    return wakeAt;
  }

  get #probeWakeAt(): number {
    if (this.#running === null) return this.core.table.size > 1 ? this.#nextAt : Infinity;
    const { indirectAt, deadlineAt } = this.#running;
    return Math.min(indirectAt ?? Infinity, deadlineAt);
  }

  shift(byMs: number): void {
    const probe = this.#running;
    if (probe !== null) {
      probe.deadlineAt += byMs;
      if (probe.indirectAt !== null) probe.indirectAt += byMs;
      this.#nextAt = Math.max(this.#nextAt, probe.deadlineAt);
    }
    for (const request of this.#requests.values()) {
      if (request.nackAt !== null) request.nackAt += byMs;
      request.expiresAt += byMs;
    }
  }

  tick(isBlocked: boolean, reap: () => void): void {
    this.#isHeld &&= isBlocked;
    if (!this.#isHeld) this.#tickProbe(isBlocked, reap);
    this.#tickRequests();
  }

  #tickProbe(isBlocked: boolean, reap: () => void): void {
    const { now } = this.core;
    const probe = this.#running;
    if (probe !== null && probe.indirectAt !== null && now >= probe.indirectAt) {
      this.#askHelpers(probe);
      this.#isHeld = isBlocked;
      if (this.#isHeld) return;
    }
    if (probe !== null && now >= probe.deadlineAt) this.#judge(probe);
    if (now >= this.#nextAt && this.#running === null && this.core.table.size > 1) {
      this.#probeNext(reap);
      this.#isHeld = isBlocked;
    }
  }

  #probeNext(reap: () => void): void {
    const core = this.core;
    const intervalMs = core.config.probeIntervalMs * core.health.multiplier;
    this.#nextAt = core.now + intervalMs;
    const target = core.table.nextProbeTarget(reap);
    if (target === null) return;
    this.#running = {
      seq: this.#newSeq(),
      target,
      sentAt: core.now,
      indirectAt: core.now + core.config.probeTimeoutMs,
      deadlineAt: core.now + intervalMs,
      expectedNacks: 0,
      nacks: new Set(),
      streamAcked: false,
    };
    const ping = this.#pingOf(target.name, this.#running.seq);
    sendPacket(core, target.address, [ping, ...this.#doubtAbout(target.name)]);
  }

  #askHelpers(probe: RunningProbe): void {
    const core = this.core;
    probe.indirectAt = null;
    const helpers = core.table.drawOthers(
      core.config.indirectProbes,
      (member) => member.state === 'alive' && member.name !== probe.target.name,
    );
    const { name: target, address: targetAddress } = probe.target;
    const source = core.table.selfName;
    for (const helper of helpers) {
      const request: PingReqMessage = {
        kind: 'pingReq',
        seq: probe.seq,
        source,
        target,
        targetAddress,
      };
      sendPacket(core, helper.address, [request]);
    }
    probe.expectedNacks = core.config.nack ? helpers.length : 0;
    if (core.config.streamFallback) {
      const ping = this.#pingOf(target, probe.seq);
      core.send.push({ to: targetAddress, via: 'stream', messages: [ping] });
    }
  }

  /** At the deadline. If the member responded only on a stream, it is alive, but UDP is blocked. */
  #judge(probe: RunningProbe): void {
    const core = this.core;
    this.#running = null;
    const target = core.table.get(probe.target.name);
    if (target === undefined || !isLive(target)) return;
    if (probe.streamAcked) {
      if (!core.reach.setUdpBlocked(target.name, true)) return;
      return emit(core, { kind: 'memberStreamOnly', member: target });
    }
    const { expectedNacks } = probe;
    const nacks = probe.nacks.size;
    changeHealth(core, expectedNacks > 0 ? Math.max(0, expectedNacks - nacks) : 1);
    // Use the incarnation that was probed, so that a member which has refuted since is not suspected again.
    const { name, incarnation } = probe.target;
    hearSuspect(core, { kind: 'suspect', name, incarnation, accuser: core.table.selfName });
  }

  receivePing(ping: PingMessage, from: string, via: 'datagram' | 'stream'): void {
    const core = this.core;
    if (ping.target !== core.table.selfName) return;
    const ack: SwimMessage = { kind: 'ack', seq: ping.seq };
    if (via === 'stream') {
      core.send.push({ to: from, via: 'reply', messages: [ack] });
    } else {
      sendPacket(core, from, [ack, ...this.#doubtAbout(ping.source)]);
    }
  }

  receivePingReq(request: PingReqMessage, from: string): void {
    const core = this.core;
    if (this.#requests.size >= maxRequests) return;
    const seq = this.#newSeq();
    const waitMs = core.config.probeTimeoutMs * indirectTimeoutRatio;
    this.#requests.set(seq, {
      origin: from,
      originSeq: request.seq,
      nackAt: core.config.nack ? core.now + waitMs : null,
      expiresAt: core.now + core.config.probeIntervalMs,
    });
    const doubt = this.#doubtAbout(request.target);
    sendPacket(core, request.targetAddress, [this.#pingOf(request.target, seq), ...doubt]);
  }

  receiveAck(seq: number, from: string, via: 'datagram' | 'stream'): void {
    const core = this.core;
    const request = this.#requests.get(seq);
    if (request !== undefined) {
      this.#requests.delete(seq);
      return sendPacket(core, request.origin, [{ kind: 'ack', seq: request.originSeq }]);
    }
    const probe = this.#running;
    if (probe === null || probe.seq !== seq) return;
    const target = probe.target.name;
    const direct = from === probe.target.address;
    if (via === 'stream') {
      probe.streamAcked = true;
      return;
    }
    this.#running = null;
    if (direct) core.reach.measured(target, core.now - probe.sentAt);
    const member = core.table.get(target);
    if (core.reach.setUdpBlocked(target, false) && member !== undefined) {
      emit(core, { kind: 'memberDatagramsPass', member });
    }
    changeHealth(core, -1);
  }

  receiveNack(seq: number, from: string): void {
    if (this.#running?.seq === seq) this.#running.nacks.add(from);
  }

  #tickRequests(): void {
    const { now } = this.core;
    for (const [seq, request] of this.#requests) {
      if (request.nackAt !== null && now >= request.nackAt) {
        request.nackAt = null;
        sendPacket(this.core, request.origin, [{ kind: 'nack', seq: request.originSeq }]);
      }
      if (now >= request.expiresAt) this.#requests.delete(seq);
    }
  }

  #pingOf(target: string, seq: number): PingMessage {
    return { kind: 'ping', seq, source: this.core.table.selfName, target };
  }

  /** Adds a suspicion to a packet that the suspect gets anyway (Lifeguard, buddy system). */
  #doubtAbout(name: string): SwimMessage[] {
    const member = this.core.table.get(name);
    if (!this.core.config.buddy || member === undefined) return [];
    const { incarnation } = member;
    const accuser = this.core.table.selfName;
    if (member.state === 'suspect') return [{ kind: 'suspect', name, incarnation, accuser }];
    if (member.state === 'dead') return [{ kind: 'dead', name, incarnation, accuser }];
    if (member.state === 'left') return [{ kind: 'dead', name, incarnation, accuser: name }];
    return [];
  }

  #newSeq(): number {
    this.#seq = (this.#seq % 0xffff_ffff) + 1;
    return this.#seq;
  }
}
