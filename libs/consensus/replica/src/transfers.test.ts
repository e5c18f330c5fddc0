import type { RaftStatus, TransferOutcome } from '@skein/raft';
import { describe, expect, it } from '@jest/globals';
import { Transfers } from './transfers';

function refusalOf(code: Extract<TransferOutcome, { accepted: false }>['code'], to: string | null) {
  let told = '';
  const transfers = new Transfers('m1', () => ({ leader: 'm1', term: 3 }) as RaftStatus);
  transfers.started({ accepted: false, code, leader: 'm1' }, to, 0, (answered) => {
    if (!answered.ok) told = `${answered.refusal.code}: ${answered.refusal.message}`;
  });
  return told;
}

describe('a transfer that is refused', () => {
  it('names the reason', () => {
    expect(refusalOf('already_leader', 'm1')).toBe("already_leader: 'm1' is already the leader");
    expect(refusalOf('no_candidate', null)).toBe('no_successor: No other member can become leader');
    expect(refusalOf('no_candidate', 'm4')).toBe(
      "no_successor: 'm4' is not a voter or is recovering",
    );
    expect(refusalOf('unknown_member', 'm9')).toBe("member_not_found: Member 'm9' not found");
  });
});
