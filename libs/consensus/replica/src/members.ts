// Membership changes on the leader: determines the target configuration, proposes it and answers when it is
// committed. New voters first catch up as learners. Raft decides which changes are safe.

import type { changeMembersContract, ParsedRequestOf } from '@skein/contracts';
import type {
  Configuration,
  ConfigurationChange,
  LogEntry,
  NodeId,
  ProposalOutcome,
  RaftStatus,
} from '@skein/raft';
import { refuse, type Outcome } from '@skein/store';
import { orphanTimeoutMs } from './proposals';
import { type Answer } from './types';

export type MemberChange = ParsedRequestOf<typeof changeMembersContract>;

export interface MembersReply {
  readonly configuration: Configuration;
  readonly configurationIndex: number;
}

export interface MembersPorts {
  status(): RaftStatus;
  propose(id: number, change: ConfigurationChange): void;
  nowMs(): number;
}

/** How long a change may take before it is answered. It may still succeed later. */
export const changeTimeoutMs = 9_000;

interface Pending {
  readonly change: MemberChange;
  readonly answer: Answer<MembersReply>;
  until: number;
  /** Raft's response to the last proposal. Absent if none is pending. */
  proposed?: { index: number; term: number } | undefined;
}

export class Members {
  private pending: Pending | undefined;
  /** Learners that become voters as soon as they have caught up. */
  private readonly promotions = new Set<NodeId>();
  private nextId = -1;
  private lastOutcome: ProposalOutcome | undefined;

  constructor(
    private readonly ports: MembersPorts,
    private readonly promotesAll: boolean,
  ) {}

  change(change: MemberChange, answer: Answer<MembersReply>): void {
    if (this.pending !== undefined) return answer(refusalOf('change_in_progress'));
    const status = this.ports.status();
    if (status.role !== 'leader') return answer(refusalOf('not_leader'));
    const { expectedIndex } = change;
    if (expectedIndex !== undefined && expectedIndex !== status.configurationIndex) {
      const facts = { configurationIndex: status.configurationIndex };
      return answer(refuse('configuration_changed', 'Cluster members have changed', { facts }));
    }
    if (!canFind(status.configuration, change)) {
      const facts = { id: change.id };
      return answer(refuse('member_not_found', 'Member not found', { field: 'id', facts }));
    }
    if (change.action === 'add' && change.learner === false) this.promotions.add(change.id);
    else this.promotions.delete(change.id);
    this.pending = { change, answer, until: this.ports.nowMs() + changeTimeoutMs };
    this.advance(this.pending);
  }

  settled(outcome: ProposalOutcome): void {
    this.lastOutcome = outcome;
  }

  /** Called when a configuration entry is applied. */
  applied(entry: LogEntry): void {
    const { pending } = this;
    if (pending?.proposed === undefined || entry.index < pending.proposed.index) return;
    if (entry.index === pending.proposed.index && entry.term !== pending.proposed.term) {
      const message = 'Membership change was discarded by a new leader';
      return this.finish(pending, refuse('not_leader', message));
    }
    // The configuration is joint: the entry that leaves it follows.
    const { configuration } = this.ports.status();
    if (configuration.outgoing.length > 0) return;
    pending.proposed = undefined;
    // Nothing can be proposed during a step, so the next proposal is sent at the next tick.
    if (wantedBy(pending.change, configuration) === null) this.advance(pending);
  }

  /** The proposed configuration may already be in force: a leader that removes itself steps down because of it. */
  leadershipLost(): void {
    this.promotions.clear();
    const { pending } = this;
    if (pending === undefined) return;
    if (pending.proposed === undefined) this.finish(pending, leadershipGone('not done'));
    else pending.until = this.ports.nowMs() + orphanTimeoutMs;
  }

  tick(nowMs: number, isLeading: boolean): void {
    const { pending } = this;
    if (pending === undefined) {
      if (isLeading) this.promoteAspirant();
    } else if (nowMs > pending.until) {
      this.giveUp(pending, isLeading);
    } else if (isLeading && pending.proposed === undefined) {
      this.advance(pending);
    }
  }

  /** Makes the next proposal, or answers if the change is complete. */
  private advance(pending: Pending): void {
    const status = this.ports.status();
    const { configuration } = status;
    if (configuration.outgoing.length > 0) return;
    const wanted = wantedBy(pending.change, configuration);
    if (wanted === null) {
      const { configurationIndex } = status;
      return this.finish(pending, { ok: true, reply: { configuration, configurationIndex } });
    }
    const outcome = this.propose(wanted);
    if (outcome?.accepted === true) {
      pending.proposed = { index: outcome.index, term: outcome.term };
      return;
    }
    const code = outcome?.code ?? 'unavailable';
    // The learner is still catching up: try again at the next tick.
    const isWaiting = code === 'learner_behind' || code === 'term_not_opened';
    if (isWaiting && pending.change.action === 'add') return;
    this.finish(pending, refusalOf(code));
  }

  private promoteAspirant(): void {
    if (!this.promotesAll && this.promotions.size === 0) return;
    const { role, configuration } = this.ports.status();
    if (role !== 'leader' || configuration.outgoing.length > 0) return;
    const id = configuration.learners.find((each) => this.promotesAll || this.promotions.has(each));
    if (id === undefined) return this.promotions.clear();
    const wanted = wantedBy({ id, action: 'promote' }, configuration);
    if (wanted !== null) this.propose(wanted);
  }

  private propose(change: ConfigurationChange): ProposalOutcome | undefined {
    this.lastOutcome = undefined;
    this.nextId -= 1;
    this.ports.propose(this.nextId, change);
    return this.lastOutcome;
  }

  private giveUp(pending: Pending, isLeading: boolean): void {
    if (!isLeading) return this.finish(pending, leadershipGone('unknown'));
    const { id, action } = pending.change;
    const { configuration, lastIndex, peers } = this.ports.status();
    if (pending.proposed === undefined && action === 'add' && configuration.learners.includes(id)) {
      const matchIndex = peers.find((peer) => peer.id === id)?.matchIndex ?? 0;
      const facts = { matchIndex, lastIndex };
      const message = 'The learner is still catching up; it becomes a voter when it has';
      return this.finish(pending, refuse('learner_behind', message, { facts }));
    }
    this.finish(pending, refuse('deadline_exceeded', 'Membership change is not committed yet'));
  }

  private finish(pending: Pending, answered: Outcome<MembersReply>): void {
    this.pending = undefined;
    pending.answer(answered);
  }
}

function leadershipGone(outcome: 'not done' | 'unknown'): ReturnType<typeof refuse> {
  const message = 'Leadership was lost during the membership change';
  return refuse('unavailable', message, { facts: { outcome } });
}

function canFind(configuration: Configuration, { action, id }: MemberChange): boolean {
  if (action === 'add' || action === 'remove') return true;
  return configuration.incoming.includes(id) || configuration.learners.includes(id);
}

/** The next configuration towards the requested change. Null if it is in force. */
function wantedBy(
  { id, action, learner }: MemberChange,
  { incoming, learners }: Configuration,
): ConfigurationChange | null {
  const isVoter = incoming.includes(id);
  const isLearner = learners.includes(id);
  const without = (ids: readonly NodeId[]): NodeId[] => ids.filter((each) => each !== id);
  const set = (
    voters: readonly NodeId[],
    nextLearners: readonly NodeId[],
  ): ConfigurationChange => ({
    kind: 'set',
    voters: [...voters].sort(),
    learners: [...nextLearners].sort(),
  });
  switch (action) {
    case 'add':
      if (isVoter || (isLearner && learner !== false)) return null;
      if (isLearner) return set([...incoming, id], without(learners));
      return set(incoming, [...learners, id]);
    case 'promote':
      return isVoter ? null : set([...incoming, id], without(learners));
    case 'demote':
      return isVoter ? set(without(incoming), [...learners, id]) : null;
    case 'remove':
      return isVoter || isLearner ? set(without(incoming), without(learners)) : null;
  }
}

function refusalOf(
  code: Extract<ProposalOutcome, { accepted: false }>['code'] | 'unavailable',
): ReturnType<typeof refuse> {
  switch (code) {
    case 'transferring':
    case 'overloaded':
    case 'unavailable':
      return refuse('unavailable', 'Members cannot be changed right now');
    case 'too_large':
      return refuse('invalid_configuration', 'Cluster configuration is too large');
    default:
      return refuse(code, memberMessages[code]);
  }
}

const memberMessages = {
  not_leader: 'Replica is not the leader',
  change_in_progress: 'Another membership change is in progress',
  configuration_changed: 'Cluster members have changed',
  term_not_opened: 'Leader was just elected and is not ready yet',
  invalid_configuration: 'Invalid cluster configuration',
  learner_behind: 'Learner has not caught up with the leader',
  recovering: 'Replica is still recovering lost log entries',
} as const;
