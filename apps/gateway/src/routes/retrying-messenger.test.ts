import { describe, expect, it } from '@jest/globals';
import {
  changeMembersContract,
  rangeContract,
  replicaStatusContract,
  SkeinError,
} from '@skein/contracts';
import { RetryingMessenger } from './retrying-messenger';

/** A messenger that gets these answers in order, and then the last one every time. */
function answering(...answers: (SkeinError | object)[]) {
  let asked = 0;
  const request = async (): Promise<never> => {
    const answer = answers[Math.min(asked, answers.length - 1)];
    asked += 1;
    if (answer instanceof SkeinError) throw answer;
    return answer as never;
  };
  return { messenger: new RetryingMessenger({ request, connected: true }), times: () => asked };
}

const span = { key: 'a' };
const notLeader = new SkeinError('not_leader', 'This replica no longer leads');

describe('the gateway’s messenger', () => {
  it('retries a request during an election', async () => {
    const opening = new SkeinError('term_not_opened', 'The leader has just been elected');
    const { messenger, times } = answering(notLeader, opening, { kvs: [] });
    expect(await messenger.request(rangeContract, span)).toEqual({ kvs: [] });
    expect(times()).toBe(3);
  });

  it('fails with no_leader if the election takes too long', async () => {
    const { messenger } = answering(notLeader);
    await expect(messenger.request(rangeContract, span)).rejects.toMatchObject({
      code: 'no_leader',
    });
  });

  const change = { action: 'remove', id: 'm3' } as const;
  const unserved = new SkeinError('unavailable', 'No service responds');
  const open = new SkeinError('unavailable', 'Leadership lost', { facts: { outcome: 'unknown' } });

  it.each([
    ['no replica has received', [unserved], 'no_leader'],
    ['an old leader has refused', [notLeader, unserved], 'unknown_outcome'],
    ['an old leader has begun', [open], 'unknown_outcome'],
  ])('fails without a leader: a change that %s', async (_what, answers, code) => {
    const asked = answering(...answers).messenger.request(changeMembersContract, change);
    await expect(asked).rejects.toMatchObject({ code });
  });

  it('returns the error of a single replica without a retry', async () => {
    const { messenger, times } = answering(notLeader);
    const asked = messenger.request(replicaStatusContract, {}, { instance: 'm1' });
    await expect(asked).rejects.toMatchObject({ code: 'not_leader' });
    expect(times()).toBe(1);
  });

  const silent = new SkeinError('unavailable', 'nobody serves it');
  const member = (id: string) => ({ id });
  const unknown = { instance: 'm9' };

  it('reports a replica as not found if it does not answer and is not a member', async () => {
    const leader = { leaderId: 'm1', members: [member('m1'), member('m2')] };
    const asked = answering(silent, leader).messenger.request(replicaStatusContract, {}, unknown);
    await expect(asked).rejects.toMatchObject({
      code: 'member_not_found',
      message: "Replica 'm9' not found",
      facts: { replica: 'm9', members: 'm1, m2' },
    });
  });

  it.each([
    ['it is a member', { leaderId: 'm1', members: [member('m1'), member('m9')] }],
    ['there is no leader', silent],
    ['the leader has just changed', { leaderId: null, members: [member('m1')] }],
  ])('reports that a silent replica does not answer if %s', async (_how, leader) => {
    const asked = answering(silent, leader).messenger.request(replicaStatusContract, {}, unknown);
    await expect(asked).rejects.toMatchObject({
      code: 'unavailable',
      message: "Replica 'm9' does not answer",
    });
  });
});
