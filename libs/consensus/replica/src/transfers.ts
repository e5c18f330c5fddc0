// Pending leadership transfers. They are answered when another replica leads, or after a timeout.

import type { NodeId, RaftStatus, TransferOutcome } from '@skein/raft';
import { refuse, type Refusal } from '@skein/store';
import { type Answer, type TransferReply } from './types';

/** How long the successor may take to become leader. */
export const transferTimeoutMs = 2_000;

type Reason = Extract<TransferOutcome, { accepted: false }>['code'];

interface Pending {
  readonly answer: Answer<TransferReply>;
  readonly until: number;
}

export class Transfers {
  private pending: Pending[] = [];

  constructor(
    private readonly id: NodeId,
    private readonly status: () => RaftStatus,
  ) {}

  started(
    outcome: TransferOutcome | null,
    to: NodeId | null,
    nowMs: number,
    answer: Answer<TransferReply>,
  ): void {
    if (outcome?.accepted === true) {
      this.pending.push({ answer, until: nowMs + transferTimeoutMs });
      return;
    }
    const reason = outcome?.code ?? 'not_leader';
    const [code, message] = this.refusal(reason, to);
    answer(refuse(code, message, { facts: { reason, to } }));
  }

  private refusal(reason: Reason, to: NodeId | null): [Refusal['code'], string] {
    switch (reason) {
      case 'already_leader':
        return ['already_leader', `'${this.id}' is already the leader`];
      case 'no_candidate':
        return [
          'no_successor',
          to === null
            ? 'No other member can become leader'
            : `'${to}' is not a voter or is recovering`,
        ];
      case 'unknown_member':
        return ['member_not_found', `Member '${to}' not found`];
      case 'not_leader':
        return ['unavailable', 'Leadership transfer failed'];
    }
  }

  tick(nowMs: number): void {
    if (this.pending.length === 0) return;
    const { leader, term } = this.status();
    this.pending = this.pending.filter(({ answer, until }) => {
      if (leader !== null && leader !== this.id) {
        answer({ ok: true, reply: { from: this.id, to: leader, term } });
        return false;
      }
      if (nowMs <= until) return true;
      answer(refuse('deadline_exceeded', 'Leadership transfer timed out'));
      return false;
    });
  }
}
