// Pending writes: collected into entries, answered when applied, and never refused while they may still be committed.

import { describe, expect, it } from '@jest/globals';
import type { LogEntry, Proposal } from '@skein/raft';
import { createStore, decodeCommand, type StoreRequest } from '@skein/store';
import { maxWaitingCharacters, orphanTimeoutMs, Proposals } from './proposals';

const put = (key: string, sequence?: number): StoreRequest => ({
  type: 'put',
  key,
  value: 'v',
  ...(sequence === undefined ? {} : { once: { client: 'c', sequence } }),
});
/** The error code, or `done`. Absent until it is answered. */
function fate(proposals: Proposals, request: StoreRequest): { now?: string } {
  const told: { now?: string } = {};
  proposals.submit(request, (answered) => {
    expect(told.now).toBeUndefined();
    told.now = answered.ok ? 'done' : answered.refusal.code;
  });
  return told;
}

function proposing() {
  const proposed: Proposal[] = [];
  let isDeferred = false;
  const proposals = new Proposals({
    propose: (batch) => proposed.push(...batch),
    wallMs: () => 7,
    defer: () => (isDeferred = true),
  });
  const store = createStore();
  /** Ends the iteration. */
  const endIteration = () => {
    if (isDeferred) proposals.flush();
    isDeferred = false;
  };
  const accept = (at: number, term = 1) =>
    proposals.settled({ id: proposed[at]?.id, accepted: true, index: at + 1, term });
  const entry = (at: number, term = 1): LogEntry => ({
    index: at + 1,
    term,
    kind: 'command',
    data: proposed[at]?.data ?? new Uint8Array(),
  });
  const apply = (committed: LogEntry) =>
    proposals.applied(committed, store.apply(committed.index, proposals.commandOf(committed)));
  return { proposed, proposals, accept, apply, entry, endIteration };
}

describe('proposals', () => {
  it('collects the requests of an iteration in one entry and answers each', () => {
    const { proposed, proposals, accept, apply, entry, endIteration } = proposing();
    const revisions: number[] = [];
    for (const request of [put('a'), put('b'), put('a')]) {
      proposals.submit(request, (each) => revisions.push(each.ok ? each.reply.revision : -1));
    }
    endIteration();
    expect(proposed).toHaveLength(1);
    const command = decodeCommand(proposed[0]?.data ?? new Uint8Array());
    expect(command).toEqual({ at: 7, requests: [put('a'), put('b'), put('a')] });
    accept(0);
    apply(entry(0));
    expect(revisions).toEqual([1, 2, 3]);
  });

  it('collects requests while the maximum number of entries is in progress', () => {
    const { proposed, proposals, accept, apply, entry, endIteration } = proposing();
    for (const key of ['a', 'b', 'c', 'd']) {
      fate(proposals, put(key));
      endIteration();
      if (proposed.length <= 2) accept(proposed.length - 1);
    }
    expect(proposed).toHaveLength(2);
    apply(entry(0));
    endIteration();
    expect(proposed).toHaveLength(3);
    const { requests } = decodeCommand(proposed[2]?.data ?? new Uint8Array());
    expect(requests).toEqual([put('c'), put('d')]);
  });

  it('answers not_leader if the core did not accept the proposal', () => {
    const { proposed, proposals, endIteration } = proposing();
    const told = fate(proposals, put('a'));
    endIteration();
    const id = proposed[0]?.id;
    proposals.settled({ id, accepted: false, code: 'not_leader', leader: null });
    expect(told.now).toBe('not_leader');
  });

  it('answers not_leader if an entry of another term has replaced the proposed one', () => {
    const { proposals, accept, entry, endIteration } = proposing();
    const told = fate(proposals, put('a'));
    endIteration();
    accept(0, 1);
    proposals.applied({ ...entry(0), term: 2 }, []);
    expect(told.now).toBe('not_leader');
  });

  it('refuses a write during a transfer as a replica that does not lead, so that it is repeated', () => {
    const { proposed, proposals, endIteration } = proposing();
    const told = fate(proposals, put('a'));
    endIteration();
    const refused = { accepted: false, code: 'transferring', leader: 'm1' } as const;
    proposals.settled({ id: proposed[0]?.id, ...refused });
    expect(told.now).toBe('not_leader');
  });

  it('answers a write that the next leader has committed', () => {
    const { proposals, accept, apply, entry, endIteration } = proposing();
    const told = fate(proposals, put('a'));
    endIteration();
    accept(0);
    proposals.leadershipLost(1_000);
    expect(told.now).toBeUndefined();
    apply(entry(0));
    expect(told.now).toBe('done');
  });

  it('answers that the outcome is unknown, not refused, if no later entry shows it in time', () => {
    const { proposals, accept, endIteration } = proposing();
    const numbered = fate(proposals, put('a', 1));
    const plain = fate(proposals, put('b'));
    endIteration();
    accept(0);
    const waiting = fate(proposals, put('c'));
    proposals.leadershipLost(1_000);
    expect(waiting.now).toBe('not_leader');
    proposals.tick(1_000 + orphanTimeoutMs - 1);
    expect([numbered.now, plain.now]).toEqual([undefined, undefined]);
    proposals.tick(1_000 + orphanTimeoutMs);
    expect([numbered.now, plain.now]).toEqual(['unavailable', 'unknown_outcome']);
  });

  it('proposes new requests after becoming leader again, while the outcome of old ones is open', () => {
    const { proposed, proposals, accept, endIteration } = proposing();
    for (const key of ['a', 'b']) {
      fate(proposals, put(key));
      endIteration();
      accept(proposed.length - 1);
    }
    proposals.leadershipLost(0);
    fate(proposals, put('c'));
    endIteration();
    expect(proposed).toHaveLength(3);
  });

  it('keeps an entry below the size limit of the core, also with multi-byte text', () => {
    const { proposed, proposals, endIteration } = proposing();
    for (let n = 0; n < 300; n += 1) {
      fate(proposals, { type: 'put', key: '鍵', value: '値'.repeat(1_024) });
    }
    endIteration();
    expect(proposed).toHaveLength(2);
    for (const { data } of proposed) expect(data.length).toBeLessThan(768 * 1024);
  });

  it('refuses requests while too much text is waiting, and accepts more afterwards', () => {
    const { proposed, proposals, endIteration } = proposing();
    const large: StoreRequest = { type: 'put', key: 'a', value: 'x'.repeat(512 * 1024) };
    const most = Math.floor(maxWaitingCharacters / JSON.stringify(large).length);
    for (let n = 0; n < most; n += 1) fate(proposals, large);
    expect(fate(proposals, large).now).toBe('overloaded');
    endIteration();
    expect(proposed).toHaveLength(2);
    const late = fate(proposals, large);
    expect(late.now).toBeUndefined();
    proposals.leadershipLost(0);
    expect(late.now).toBe('not_leader');
    for (let n = 0; n < most; n += 1) fate(proposals, large);
    expect(fate(proposals, large).now).toBe('overloaded');
  });

  it('applies the command of another leader at the same index, not its own', () => {
    const { proposals, accept, entry, endIteration } = proposing();
    fate(proposals, put('own'));
    endIteration();
    fate(proposals, put('of another leader'));
    endIteration();
    accept(0, 1);
    const committed = { ...entry(1, 2), index: 1 };
    expect(proposals.commandOf(committed).requests).toEqual([put('of another leader')]);
  });

  it('does not use the reply of another leader’s command at the same index', () => {
    const { proposals, accept, apply, entry, endIteration } = proposing();
    const told = fate(proposals, put('a'));
    endIteration();
    accept(0, 1);
    apply({ ...entry(0), term: 2 });
    expect(told.now).toBe('not_leader');
  });
});
