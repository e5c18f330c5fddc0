// The state shared by the parts of the protocol, and how they send packets with added gossip and
// events.

import type { SwimConfig } from './config';
import type { SwimEvent, SwimSend } from './contract';
import { retransmitLimit } from './formulas';
import type { BroadcastQueue } from './broadcast-queue';
import type { LocalHealth } from './local-health';
import type { MemberTable } from './member-table';
import type { OpinionMessage, SwimMessage } from './message';
import type { RandomSource } from './random';
import type { ReachTable } from './reach';
import type { Suspicions } from './suspicions';
import { encryptionReserveBytes, frameHeaderBytes, itemHeaderBytes } from './wire/frame-codec';
import { swimMessageBytes } from './wire/message-codec';

/** Messages in one packet. The frame stores the number in one byte. */
const maxItems = 255;

export interface SwimCore {
  readonly config: SwimConfig;
  readonly random: RandomSource;
  readonly table: MemberTable;
  readonly queue: BroadcastQueue;
  readonly health: LocalHealth;
  readonly suspicions: Suspicions;
  readonly reach: ReachTable;
  /** Time of the current input. */
  now: number;
  /** When the last message from any member arrived. */
  heardAt: number;
  send: SwimSend[];
  events: SwimEvent[];
}

/** Sends one packet: the messages, then as much gossip as fits. */
export function sendPacket(core: SwimCore, to: string, messages: readonly SwimMessage[]): void {
  const used = messages.reduce(
    (sum, message) => sum + swimMessageBytes(message) + itemHeaderBytes,
    frameHeaderBytes + encryptionReserveBytes,
  );
  const piggyback = core.queue.take({
    budget: core.config.packetBytes - used,
    overhead: itemHeaderBytes,
    limit: retransmitLimit(core.config.retransmitMultiplier, core.table.liveCount),
    items: maxItems - messages.length,
  });
  if (messages.length + piggyback.length === 0) return;
  core.send.push({ to, via: 'datagram', messages: [...messages, ...piggyback] });
}

export function gossip(core: SwimCore, message: OpinionMessage): void {
  core.queue.push(message);
}

export function emit(core: SwimCore, event: SwimEvent): void {
  core.events.push(event);
}

export function changeHealth(core: SwimCore, delta: number): void {
  if (core.health.apply(delta)) {
    emit(core, { kind: 'localHealthChanged', score: core.health.score });
  }
}
