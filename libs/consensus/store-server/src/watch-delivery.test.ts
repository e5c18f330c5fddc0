// The leader's watches together with the client's: what a client receives of revisions that are too large for one
// message, and how long it waits for a message.

import { describe, expect, it, jest } from '@jest/globals';
import type { Contract, RevisionEvents, WatchMessage } from '@skein/contracts';
import { createStore, type StoreRequest } from '@skein/store';
import { StoreClient, type StoreMessenger } from '@skein/store-client';
import { idleProgressMs, Watches, type WatchOpening } from './watches';

/** NATS' default `max_payload`. */
const maxPayloadBytes = 1_024 * 1_024;

class Leader {
  readonly store = createStore();
  readonly watches = new Watches(() => this.store);
  /** Numbers of the messages to drop, counted from 1. */
  lost = new Set<number>();
  sent = 0;
  private readonly receivers = new Map<string, (data: Uint8Array) => void>();

  readonly messenger = {
    subscribeEvent: () => ({ unsubscribe: () => undefined }),
    subscribeBytes: (subject: string, receive: (data: Uint8Array) => void) => {
      this.receivers.set(subject, receive);
      return { unsubscribe: () => void this.receivers.delete(subject) };
    },
    request: async (contract: Contract, body: object) => {
      if (contract.verb === 'watch') this.watches.open(body as WatchOpening, 0);
      return { revision: this.store.revision, renewWithinMs: 60_000 };
    },
  } as unknown as StoreMessenger;

  write(request: StoreRequest): void {
    const index = this.store.status.appliedIndex + 1;
    this.store.apply(index, { at: index, requests: [request] });
  }

  putTogether(prefix: string, count: number, value: string): void {
    const success = Array.from({ length: count }, (_, n) => ({
      type: 'put' as const,
      key: `${prefix}${n}`,
      value,
    }));
    this.write({ type: 'txn', compare: [], success, failure: [] });
  }

  /** Delivers until nothing more comes, also from a watch that was reopened. */
  async deliverAll(): Promise<void> {
    for (let quiet = 0; quiet < 3; quiet += 1) {
      await new Promise((resolve) => void setImmediate(resolve));
      for (const { deliver, message } of this.watches.deliveries(0)) {
        this.deliver(deliver, message);
        quiet = 0;
      }
    }
  }

  deliver(subject: string, message: WatchMessage): void {
    this.sent += 1;
    const data = Buffer.from(JSON.stringify(message));
    expect(data.length).toBeLessThan(maxPayloadBytes);
    if (!this.lost.has(this.sent)) this.receivers.get(subject)?.(data);
  }
}

async function shown(leader: Leader, fromRevision: number): Promise<[number, number][]> {
  const revisions = await received(leader, fromRevision);
  return revisions.map(({ revision, events }) => [revision, events.length]);
}

async function received(leader: Leader, fromRevision: number): Promise<RevisionEvents[]> {
  const revisions: RevisionEvents[] = [];
  const client = StoreClient.connect(leader.messenger);
  const onEvents = (events: RevisionEvents[]): void => void revisions.push(...events);
  const watch = client.watch({ prefix: '', previous: true, fromRevision, onEvents });
  await leader.deliverAll();
  watch.close();
  client.close();
  return revisions;
}

function leaderWithLargeRevisions(): Leader {
  const leader = new Leader();
  leader.write({ type: 'put', key: 'a', value: '1' });
  leader.putTogether('b', 300, 'x'.repeat(1_024));
  leader.write({ type: 'put', key: 'a', value: '2' });
  leader.write({ type: 'delete', key: 'b', prefix: true });
  leader.write({ type: 'put', key: 'a', value: '3' });
  return leader;
}

describe('a revision too large for one message', () => {
  it('is received completely', async () => {
    const leader = leaderWithLargeRevisions();
    expect(await shown(leader, 1)).toEqual([
      [1, 1],
      [2, 300],
      [3, 1],
      [4, 300],
      [5, 1],
    ]);
    expect(leader.sent).toBeGreaterThan(7);
  });

  it('is received completely if a watch starts with it', async () => {
    expect(await shown(leaderWithLargeRevisions(), 4)).toEqual([
      [4, 300],
      [5, 1],
    ]);
  });

  it.each(Array.from({ length: 9 }, (_, at) => at + 1))(
    'is requested again completely if message %i is lost',
    async (number) => {
      const leader = leaderWithLargeRevisions();
      leader.lost = new Set([number]);
      const revisions = await shown(leader, 1);
      const counts = [1, 300, 1, 300, 1];
      expect(revisions).toEqual(
        counts.slice(0, revisions.length).map((count, at) => [at + 1, count]),
      );
    },
  );

  it('is requested again after several losses', async () => {
    const leader = leaderWithLargeRevisions();
    leader.lost = new Set([2, 6, 11, 12]);
    expect((await shown(leader, 1)).map(([, count]) => count)).toEqual([1, 300, 1, 300, 1]);
  });
});

describe('an event too large for one message', () => {
  it.each([0, 1, 2, 4])('keeps its previous value if message %i is lost', async (lost) => {
    const leader = new Leader();
    // Six bytes each in JSON.
    const large = 90_000;
    leader.putTogether('b', 3, '\x01'.repeat(large));
    leader.write({ type: 'put', key: 'b1', value: 'small' });
    leader.putTogether('b', 3, '\x02'.repeat(large));
    leader.write({ type: 'put', key: 'a', value: '' });
    leader.lost = new Set([lost]);
    const [replaced] = await received(leader, 3);
    const lengths = replaced?.events.map(({ kv, previous }) => [
      [kv.key, kv.value.length],
      [previous?.key, previous?.value.length],
    ]);
    expect(lengths).toEqual([
      [
        ['b0', large],
        ['b0', large],
      ],
      [
        ['b1', large],
        ['b1', 5],
      ],
      [
        ['b2', large],
        ['b2', large],
      ],
    ]);
  });
});

it('a client waits for the next progress of an idle store, and opens its watch again if that is lost', async () => {
  jest.useFakeTimers();
  const leader = new Leader();
  const open = jest.spyOn(leader.watches, 'open');
  const watch = StoreClient.connect(leader.messenger).watch({
    prefix: '',
    onEvents: () => undefined,
  });
  await watch.opened;
  for (const { deliver, message } of leader.watches.progress(0, true))
    leader.deliver(deliver, message);
  await jest.advanceTimersByTimeAsync(idleProgressMs + 1_000);
  expect(open).toHaveBeenCalledTimes(1);
  await jest.advanceTimersByTimeAsync(500);
  expect(open).toHaveBeenCalledTimes(2);
  watch.close();
  jest.useRealTimers();
});
