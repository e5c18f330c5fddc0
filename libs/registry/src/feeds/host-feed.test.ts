// The feed of one host, with a simulated agent.

import { describe, expect, it } from '@jest/globals';
import { silentLogger } from '@skein/messaging';
import { CommittedState, digestOf, emptyShare, type Share, type ShareDelta } from '@skein/share';
import { applyDelta } from '../../../share/test/delta';
import type { EntryChange, EntryState } from '../state/entries';
import { endpointRecord, hostRecord, networkRecord, settled } from '../../test/records';
import type { ProgramReply, ProgramRequest } from './agent-programs';
import { HostFeed } from './host-feed';
import { PushPacer } from './push-pacer';

class Stage {
  readonly state = new CommittedState() as EntryState;
  revision = 0;
  readonly requests: ProgramRequest[] = [];
  readonly timers: { ms: number; action: () => void }[] = [];
  /** Answers the request in flight. */
  answer: ((reply: ProgramReply | Error) => void) | undefined;
  /** The share that the agent has. */
  share: Share = emptyShare();
  programmed = 0;
  readonly feed: HostFeed;

  constructor(changes: EntryChange[] = []) {
    this.state.apply(changes);
    // eslint-disable-next-line @typescript-eslint/no-this-alias
    const stage = this;
    this.feed = new HostFeed({
      hostId: 'h1',
      view: {
        state: this.state,
        get revision() {
          return stage.revision;
        },
      },
      program: (_hostId, request) => this.#program(request),
      pacer: new PushPacer({ soon: queueMicrotask }),
      time: {
        after: (ms, action) => {
          const timer = { ms, action };
          this.timers.push(timer);
          return () => void this.timers.splice(this.timers.indexOf(timer) >>> 0, 1);
        },
      },
      logger: silentLogger,
    });
  }

  change(...changes: EntryChange[]): void {
    this.revision += 1;
    const touched = this.state.apply(changes).get('h1');
    if (touched !== undefined) this.feed.touch(touched, this.revision);
  }

  attach(id: string, host = 'h1'): void {
    const record = { ...endpointRecord(id, 'n1', host), revision: this.revision + 1 };
    this.change({ kind: 'endpoint', id, record });
  }

  /** The agent executes the request and answers. */
  async obey(faults: ProgramReply['faults'] = []): Promise<void> {
    const request = this.requests.at(-1)!;
    if (request.kind === 'snapshot') this.share = request.share as Share;
    else if (request.base === this.programmed)
      this.share = applyDelta(this.share, request.delta as ShareDelta);
    else return this.reply({ snapshotWanted: true });
    this.programmed = request.revision;
    return this.reply({ faults });
  }

  async reply(fields: Partial<ProgramReply> = {}): Promise<void> {
    const digest = digestOf(this.share);
    const { programmed } = this;
    this.answer?.({
      host: 'h1',
      bootId: 'boot-1',
      programmed,
      digest,
      snapshotWanted: false,
      faults: [],
      ...fields,
    });
    await settled(1);
  }

  async fail(): Promise<void> {
    this.answer?.(new Error('no answer'));
    await settled(1);
  }

  fire(): void {
    this.timers.shift()!.action();
  }

  #program(request: ProgramRequest): Promise<ProgramReply> {
    this.requests.push(request);
    return new Promise((resolve, reject) => {
      this.answer = (reply) => (reply instanceof Error ? reject(reply) : resolve(reply));
    });
  }
}

async function running(): Promise<Stage> {
  const stage = new Stage();
  stage.change(
    { kind: 'network', id: 'n1', record: { ...networkRecord('n1', 'web'), revision: 1 } },
    { kind: 'host', id: 'h1', record: { ...hostRecord('h1'), revision: 1 } },
    { kind: 'host', id: 'h2', record: { ...hostRecord('h2'), revision: 1 } },
  );
  stage.feed.resync();
  await stage.obey();
  if (stage.requests.length > 1) await stage.obey();
  stage.requests.length = 0;
  return stage;
}

describe('feed of a new registry', () => {
  const many = Array.from({ length: 1_001 }, (_, at): EntryChange => {
    const id = `old-${at}`;
    return { kind: 'endpoint', id, record: { ...endpointRecord(id, 'n1', 'h1'), revision: 1 } };
  });
  const before: EntryChange[] = [
    { kind: 'network', id: 'n1', record: { ...networkRecord('n1', 'web'), revision: 1 } },
    { kind: 'host', id: 'h1', record: { ...hostRecord('h1'), revision: 1 } },
    ...many,
  ];

  /** The agent has the state that the previous registry sent. */
  function takenOver(): Stage {
    const stage = new Stage(before);
    stage.share = stage.state.shareOf('h1');
    stage.programmed = stage.revision = 4;
    return stage;
  }
  const heartbeat = (stage: Stage) =>
    stage.feed.heartbeat({ revision: stage.programmed, digest: digestOf(stage.share) });

  it('sends only changes to an agent that already has a large share', async () => {
    const stage = takenOver();
    stage.attach('e1');
    expect(stage.requests).toEqual([]);
    heartbeat(stage);
    expect(stage.requests).toMatchObject([{ kind: 'delta', base: 4, revision: 5 }]);
    expect(stage.feed.acked).toBe(4);
    await stage.obey();
    expect(stage.feed.acked).toBe(5);
    expect(digestOf(stage.share)).toBe(stage.state.digestOf('h1'));
  });

  it('sends the whole state to an agent that has another one or does not answer', () => {
    const other = takenOver();
    other.attach('e1');
    other.feed.heartbeat({ revision: 4, digest: 'another' });
    const silent = takenOver();
    silent.attach('e1');
    silent.fire();
    for (const { requests } of [other, silent]) {
      expect(requests.map(({ kind }) => kind)).toEqual(['snapshot']);
    }
  });

  it('marks a snapshot, as an agent of 0.8.0 demands', () => {
    const stage = takenOver();
    stage.attach('e1');
    stage.fire();
    expect(stage.requests).toMatchObject([{ kind: 'snapshot', knowsEgress: true }]);
  });
});

describe('feed of a host', () => {
  it('starts with a snapshot and continues with deltas', async () => {
    const stage = await running();
    stage.attach('e1');
    expect(stage.requests[0]).toMatchObject({ kind: 'delta', base: 1, revision: 2 });
    await stage.obey();
    expect(digestOf(stage.share)).toBe(stage.state.digestOf('h1'));
    expect(stage.feed.acked).toBe(2);
  });

  it('ignores acknowledgements of an unregistered boot, whose endpoints are released when it registers', async () => {
    const stage = await running();
    stage.attach('e1');
    const waiting = stage.feed.waitFor(2, 1_000);
    stage.share = applyDelta(stage.share, (stage.requests[0] as { delta: ShareDelta }).delta);
    stage.programmed = 2;
    await stage.reply({ bootId: 'boot-2' });
    expect(stage.feed.acked).toBeLessThan(2);
    stage.timers.find(({ ms }) => ms === 1_000)?.action();
    expect(await waiting).toMatchObject({ acked: false });
  });

  it('has one request in flight, and collects changes meanwhile', async () => {
    const stage = await running();
    stage.attach('e1');
    stage.attach('e2');
    stage.attach('e3', 'h2');
    expect(stage.requests).toHaveLength(1);
    await stage.obey();
    expect(stage.requests).toHaveLength(2);
    expect(stage.requests[1]).toMatchObject({ base: 2, revision: 4 });
    await stage.obey();
    expect(stage.share).toEqual(expect.objectContaining({ endpoints: expect.anything() }));
    expect(digestOf(stage.share)).toBe(stage.state.digestOf('h1'));
  });

  it('counts as current while its share does not change', async () => {
    const stage = await running();
    stage.attach('e1', 'h2');
    expect(stage.requests).toHaveLength(0);
    expect(stage.feed.acked).toBe(2);
    expect(await stage.feed.waitFor(2, 1_000)).toEqual({ acked: true, faults: [] });
  });

  it('resolves waiting calls when their revision is programmed, with its faults', async () => {
    const stage = await running();
    stage.attach('e1');
    stage.attach('e2');
    const first = stage.feed.waitFor(2, 1_000);
    let second: unknown;
    void stage.feed.waitFor(3, 1_000).then((outcome) => (second = outcome));
    const faults = [{ endpointId: 'e1', code: 'sandbox_not_found', message: 'none' }];
    await stage.obey(faults);
    expect(await first).toEqual({ acked: true, faults });
    expect(second).toBeUndefined();
    await stage.obey(faults);
    expect(second).toEqual({ acked: true, faults });
  });

  it('knows the faults from heartbeats, and why a request to the agent failed', async () => {
    const stage = await running();
    const fault = { vni: 7, code: 'program_failed', message: 'Permission denied' };
    const said = { revision: 1, digest: stage.state.digestOf('h1') };
    stage.feed.heartbeat(said, [fault]);
    expect(stage.feed.faults).toEqual([fault]);
    // A heartbeat that was sent before the last answer is outdated.
    stage.feed.heartbeat({ ...said, revision: 0 });
    expect(stage.feed.faults).toEqual([fault]);
    stage.attach('e1');
    await stage.fail();
    expect(stage.feed.faults).toMatchObject([{ message: 'no answer' }, fault]);
    stage.fire();
    await stage.obey();
    expect(stage.feed.faults).toEqual([]);
  });

  it('resolves a waiting call after its timeout', async () => {
    const stage = await running();
    stage.attach('e1');
    const waiting = stage.feed.waitFor(2, 50);
    stage.fire();
    expect(await waiting).toEqual({ acked: false, faults: [] });
  });

  it('retries with increasing delays, and then sends all missing changes in one delta', async () => {
    const stage = await running();
    stage.attach('e1');
    await stage.fail();
    expect(stage.feed.acked).toBe(1);
    stage.attach('e2');
    expect(stage.timers.map(({ ms }) => ms)).toEqual([100]);
    stage.fire();
    await stage.fail();
    expect(stage.timers.map(({ ms }) => ms)).toEqual([200]);
    stage.fire();
    await stage.obey();
    expect(stage.feed.acked).toBe(3);
    expect(digestOf(stage.share)).toBe(stage.state.digestOf('h1'));
  });

  it('sends a snapshot to an agent with another revision', async () => {
    const stage = await running();
    stage.programmed = 7;
    stage.attach('e1');
    await stage.obey();
    expect(stage.requests.map(({ kind }) => kind)).toEqual(['delta', 'snapshot']);
    await stage.obey();
    expect(stage.feed.acked).toBe(2);
  });

  it('ignores an acknowledgement with another digest', async () => {
    const stage = await running();
    stage.attach('e1');
    stage.programmed = 2;
    await stage.reply({ digest: 'another' });
    expect(stage.feed.acked).toBe(0);
    expect(stage.requests.at(-1)?.kind).toBe('snapshot');
  });

  it('sends a snapshot after two consecutive heartbeats that differ from the acknowledged state', async () => {
    const stage = await running();
    stage.feed.heartbeat({ revision: 1, digest: 'another' });
    stage.feed.heartbeat({ revision: 1, digest: stage.state.digestOf('h1') });
    stage.feed.heartbeat({ revision: 0, digest: '' });
    expect(stage.requests).toHaveLength(0);
    stage.feed.heartbeat({ revision: 0, digest: '' });
    expect(stage.requests.map(({ kind }) => kind)).toEqual(['snapshot']);
  });

  it('sends nothing to an agent that is already current', async () => {
    const stage = new Stage();
    stage.state.apply([{ kind: 'host', id: 'h1', record: { ...hostRecord('h1'), revision: 1 } }]);
    stage.revision = 9;
    stage.feed.heartbeat({ revision: 4, digest: stage.state.digestOf('h1') });
    expect(stage.requests).toHaveLength(0);
    expect(stage.feed.acked).toBe(9);
  });

  it('continues with deltas when an agent whose answer was lost is current', async () => {
    const stage = await running();
    stage.feed.resync();
    await stage.fail();
    stage.feed.heartbeat({ revision: stage.programmed, digest: stage.state.digestOf('h1') });
    stage.revision += 5;
    expect(stage.feed.acked).toBe(stage.revision);
  });

  it('ignores the answer to a request from before the agent restarted', async () => {
    const stage = await running();
    stage.attach('e1');
    const answerOfBefore = stage.answer;
    stage.feed.resync();
    // The previous agent process may never answer, so the new one gets a request immediately.
    expect(stage.requests.map(({ kind }) => kind)).toEqual(['delta', 'snapshot']);
    answerOfBefore?.({
      host: 'h1',
      bootId: 'b',
      programmed: stage.revision,
      digest: stage.state.digestOf('h1'),
      snapshotWanted: false,
      faults: [],
    });
    await settled(1);
    expect(stage.feed.acked).toBe(0);
    await stage.obey();
    expect(stage.feed.acked).toBe(stage.revision);
    expect(stage.requests).toHaveLength(2);
  });

  it('ignores the failure of a request from before the agent restarted', async () => {
    const stage = await running();
    stage.attach('e1');
    const answerOfBefore = stage.answer;
    stage.feed.resync();
    answerOfBefore?.(new Error('no answer'));
    await settled(1);
    await stage.obey();
    expect(stage.feed.acked).toBe(stage.revision);
    expect(stage.timers).toHaveLength(0);
  });
});
