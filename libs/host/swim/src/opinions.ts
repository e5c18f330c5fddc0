// Handles what members report about each other: which opinion takes precedence, refutations, and when a suspicion
// starts, is confirmed or ends.

import { changeHealth, emit, gossip, type SwimCore } from './core';
import { minSuspicionMs, wantedConfirmations } from './formulas';
import { isLive, sameMeta, type Member } from './member';
import type { AliveMessage, DeadMessage, SuspectMessage } from './message';
import { Suspicion } from './suspicion';

/**
 * Alive(i) takes precedence over anything at j < i. A name stays with its machine until its member
 * is gone.
 */
export function hearAlive(core: SwimCore, said: AliveMessage): void {
  const known = core.table.get(said.name);
  if (known === undefined) return admit(core, said);
  const moves = machineOf(known.address) !== machineOf(said.address);
  if (moves && !mayReclaim(core, known)) {
    const { name, address: contender } = said;
    return emit(core, { kind: 'conflict', name, holder: known.address, contender });
  }
  if (known.name === core.table.selfName) return hearAliveOfSelf(core, said);
  if (said.incarnation <= known.incarnation) return;

  const { name, address, incarnation, meta } = said;
  const member: Member = { name, address, incarnation, state: 'alive', meta };
  core.suspicions.end(name);
  core.table.put(member, core.now);
  gossip(core, said);
  if (known.state !== 'alive') emit(core, { kind: 'memberAlive', member, previous: known.state });
  if (isLive(known) && !sameMeta(known.meta, meta)) {
    emit(core, { kind: 'memberUpdated', member, before: known });
  }
}

/** A member may change its port, as when another program has taken it. */
const machineOf = (address: string): string => address.replace(/:\d+$/, '');

function admit(core: SwimCore, said: AliveMessage): void {
  if (core.table.size >= core.config.maxMembers) return;
  const { name, address, incarnation, meta } = said;
  const member: Member = { name, address, incarnation, state: 'alive', meta };
  core.table.put(member, core.now);
  gossip(core, said);
  emit(core, { kind: 'memberAlive', member, previous: 'unknown' });
}

/** Ignore this member's own message. Refute outdated data of an earlier run or a higher incarnation. */
function hearAliveOfSelf(core: SwimCore, said: AliveMessage): void {
  const self = core.table.self;
  if (said.incarnation < self.incarnation) return;
  const isSame = said.address === self.address && sameMeta(said.meta, self.meta);
  if (said.incarnation === self.incarnation && isSame) return;
  refute(core, { incarnation: said.incarnation, accuser: said.name });
}

function mayReclaim(core: SwimCore, known: Member): boolean {
  if (known.state === 'left') return true;
  const { deadReclaimMs } = core.config;
  if (known.state !== 'dead' || deadReclaimMs === null) return false;
  return core.table.stateAgeMs(known.name, core.now) >= deadReclaimMs;
}

/** Suspect(i) takes precedence over Alive at j ≤ i and Suspect at j < i. At j = i it confirms the suspicion. */
export function hearSuspect(core: SwimCore, said: SuspectMessage): void {
  const known = core.table.get(said.name);
  if (known === undefined) return;
  if (said.incarnation < known.incarnation) return;
  if (!isLive(known)) return;
  if (known.name === core.table.selfName) return refute(core, said);
  const isSuspected = core.suspicions.has(said.name) && said.incarnation === known.incarnation;
  if (!isSuspected) return startSuspicion(core, said, known);
  // A new accuser's message is gossiped, so that the others count it too (Lifeguard, dogpile).
  if (core.suspicions.confirm(said.name, said.accuser)) gossip(core, said);
}

function startSuspicion(core: SwimCore, said: SuspectMessage, known: Member): void {
  const { config, table } = core;
  const minMs = minSuspicionMs({
    multiplier: config.suspicionMultiplier,
    memberCount: table.liveCount,
    probeIntervalMs: config.probeIntervalMs,
  });
  const suspicion = new Suspicion({
    accuser: said.accuser,
    startedAt: core.now,
    minMs,
    maxMs: minMs * config.suspicionMaxMultiplier,
    wanted: wantedConfirmations(config.confirmations, table.liveCount),
  });
  const member: Member = { ...known, state: 'suspect', incarnation: said.incarnation };
  core.suspicions.start(said.name, suspicion);
  table.put(member, core.now);
  gossip(core, said);
  emit(core, { kind: 'memberSuspect', member, accuser: said.accuser });
}

/**
 * Dead(i) takes precedence over Alive and Suspect only at j ≤ i, so an outdated message can't kill a restarted
 * member.
 */
export function hearDead(core: SwimCore, said: DeadMessage): void {
  const known = core.table.get(said.name);
  if (known === undefined) return;
  if (said.incarnation < known.incarnation) return;
  if (!isLive(known)) return;
  if (known.name === core.table.selfName) return refute(core, said);
  const left = said.accuser === said.name;
  const state = left ? 'left' : 'dead';
  const member: Member = { ...known, state, incarnation: said.incarnation };
  core.suspicions.end(said.name);
  core.table.put(member, core.now);
  gossip(core, said);
  emit(
    core,
    left ? { kind: 'memberLeft', member } : { kind: 'memberDead', member, accuser: said.accuser },
  );
}

/**
 * Only the accused member increases its incarnation, above that in the accusation. Being accused lowers its local
 * health.
 */
function refute(core: SwimCore, accused: { incarnation: number; accuser: string }): void {
  const self = core.table.self;
  const incarnation = Math.max(self.incarnation, accused.incarnation) + 1;
  announceSelf(core, { ...self, incarnation });
  emit(core, { kind: 'refuted', incarnation, accuser: accused.accuser });
  changeHealth(core, 1);
}

export function announceSelf(core: SwimCore, self: Member): void {
  core.table.put(self, core.now);
  const { name, address, incarnation, meta } = self;
  gossip(core, { kind: 'alive', name, address, incarnation, meta });
}
