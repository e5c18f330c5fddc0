// The client when a leader fails: it sends the batch again, and each write is executed once.

import { describe, expect, it } from '@jest/globals';
import { type Contract, SkeinError, transactionContract } from '@skein/contracts';
import type { Messenger } from '@skein/messaging';
import { createStore, type StoreReply, type StoreRequest } from '@skein/store';
import { StoreClient } from './store-client';
import { UserRequests } from './user-requests';

type LeaderHandler = (event: { leaderId: string }) => void;

/** A state machine behind a messenger. Answers are lost until a new leader is elected. */
class LossyCluster {
  readonly store = createStore();
  readonly verbs: string[] = [];
  losesAnswers = true;
  private leaderChanged: LeaderHandler = () => undefined;

  get messenger(): Messenger {
    const subscribeEvent = (_event: unknown, handler: LeaderHandler) => {
      this.leaderChanged = handler;
      return { unsubscribe: () => undefined };
    };
    const request = (contract: Contract, body: object) => this.request(contract, body);
    return { subscribeEvent, request } as never;
  }

  elect(leaderId: string): void {
    this.losesAnswers = false;
    this.leaderChanged({ leaderId });
  }

  private async request(contract: Contract, body: object): Promise<unknown> {
    this.verbs.push(contract.verb);
    const isBatch = contract.verb === 'batch';
    const requests = isBatch
      ? (body as { requests: StoreRequest[] }).requests
      : [{ type: contract.verb, ...body } as StoreRequest];
    const replies = requests.map((each) => this.apply(each));
    if (this.losesAnswers) return new Promise(() => undefined);
    return isBatch ? { replies } : replies[0]?.reply;
  }

  private apply(request: StoreRequest): { ok: boolean; reply: StoreReply | undefined } {
    const index = this.store.status.appliedIndex + 1;
    const [outcome] = this.store.apply(index, { at: index, requests: [request] });
    if (outcome?.ok !== true) throw new SkeinError('internal', 'unexpected refusal');
    return { ok: true, reply: outcome.reply };
  }
}

describe('store client', () => {
  it('sends a batch again to a new leader, which executes each write once', async () => {
    const cluster = new LossyCluster();
    const client = StoreClient.connect(cluster.messenger);
    const keys = ['a', 'b', 'c', 'd'];
    const puts = keys.map((key) => client.put({ key, value: '1' }));
    await new Promise((resolve) => setImmediate(resolve));
    expect(cluster.store.status.revision).toBe(keys.length);
    cluster.elect('m2');
    const replies = await Promise.all(puts);
    // Executed by the previous leader, in order. The new one repeats the answers.
    expect(replies.map(({ revision }) => revision)).toEqual([1, 2, 3, 4]);
    expect(cluster.store.status.revision).toBe(keys.length);
    expect(cluster.verbs[0]).toBe('batch');
    client.close();
  });

  it('sends each call in a message of its own if batching is off', async () => {
    const cluster = new LossyCluster();
    cluster.losesAnswers = false;
    const client = StoreClient.connect(cluster.messenger, { batching: false });
    await Promise.all(['a', 'b'].map((key) => client.put({ key, value: '1' })));
    expect(cluster.verbs).toEqual(['put', 'put']);
    client.close();
  });

  it("repeats a user's transaction until it is answered, and executes it once", async () => {
    const cluster = new LossyCluster();
    const client = StoreClient.connect(cluster.messenger);
    const requests = new UserRequests(client, cluster.messenger);
    const success = [{ type: 'put', key: 'a', value: '1' } as const];
    const answer = requests.request(transactionContract, { compare: [], success, failure: [] });
    await new Promise((resolve) => setImmediate(resolve));
    cluster.elect('m2');
    expect(await answer).toMatchObject({ succeeded: true, revision: 1 });
    expect(cluster.verbs).toEqual(['txn', 'txn']);
    expect(cluster.store.status.revision).toBe(1);
    client.close();
  });
});
