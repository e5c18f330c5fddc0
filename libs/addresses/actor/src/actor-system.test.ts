import { beforeEach, describe, expect, it } from '@jest/globals';
import { ActorSystem, type ActorFailure } from './actor-system';
import type { ActorTimers, Behavior, Reply } from './behavior';

/** Time that stands still until a test moves it. */
class HandTimers implements ActorTimers {
  #now = 0;
  readonly #due = new Map<() => void, number>();

  schedule(ms: number, fn: () => void): () => void {
    const entry = (): void => fn();
    this.#due.set(entry, this.#now + ms);
    return () => this.#due.delete(entry);
  }

  advance(ms: number): void {
    this.#now += ms;
    for (const [fn, at] of [...this.#due]) {
      if (at > this.#now || !this.#due.delete(fn)) continue;
      fn();
    }
  }

  get count(): number {
    return this.#due.size;
  }
}

/** Lets all micro-tasks that are due run. */
async function settle(): Promise<void> {
  for (let i = 0; i < 100; i += 1) await Promise.resolve();
}

interface Gate {
  readonly opened: Promise<void>;
  open(): void;
}

function gate(): Gate {
  let open: () => void = () => undefined;
  const opened = new Promise<void>((resolve) => (open = resolve));
  return { opened, open };
}

let timers: HandTimers;
let failures: ActorFailure[];
let system: ActorSystem;

beforeEach(() => {
  timers = new HandTimers();
  failures = [];
  system = new ActorSystem({ timers, onFailure: (failure) => failures.push(failure) });
});

const soon = { timeoutMs: 50 };
const spawn = <Message>(create: () => Behavior<Message>, mailboxLimit = 10_000) =>
  system.spawn('test', 'a', create, { mailboxLimit });
const isRunning = (): boolean => system.find('test', 'a') !== undefined;

describe('mailbox', () => {
  it('hands over one batch at a time, and never inside tell', async () => {
    const log: string[] = [];
    const held = gate();
    const ref = spawn<number>(() => ({
      async receiveBatch(messages) {
        log.push(`begin ${messages}`);
        await held.opened;
        log.push(`end ${messages}`);
      },
    }));
    ref.tell(0);
    expect(log).toEqual([]);
    await settle();
    ref.tell(1);
    ref.tell(2);
    await settle();
    expect(log).toEqual(['begin 0']);
    held.open();
    await settle();
    expect(log).toEqual(['begin 0', 'end 0', 'begin 1,2', 'end 1,2']);
  });

  it('refuses a message past its limit, counts only what waits, and lets timers pass', async () => {
    const held = gate();
    const seen: number[] = [];
    const receiveBatch: Behavior<number>['receiveBatch'] = (messages, { schedule }) => {
      if (seen.length === 0) schedule(10, 9);
      seen.push(...messages);
      return held.opened;
    };
    const ref = spawn(() => ({ receiveBatch }), 2);
    ref.tell(0);
    await settle();
    for (const n of [1, 2, 3]) ref.tell(n);
    await expect(ref.ask(() => 4, soon)).rejects.toMatchObject({ code: 'overloaded' });
    timers.advance(10);
    held.open();
    await settle();
    ref.tell(5);
    await settle();
    expect(seen).toEqual([0, 1, 2, 9, 5]);
  });

  it('keeps the order over many batches of at most 256', async () => {
    const batches: (readonly number[])[] = [];
    const ref = spawn<number>(() => ({ receiveBatch: (batch) => void batches.push(batch) }));
    const all = Array.from({ length: 3_000 }, (_, n) => n);
    for (const n of all) ref.tell(n);
    await settle();
    expect(batches.flat()).toEqual(all);
    expect(Math.max(...batches.map(({ length }) => length))).toBe(256);
  });
});

describe('ask', () => {
  type Question = { reply: Reply<string>; how: 'answer' | 'refuse' | 'throw' | 'forget' };
  const oracle = (): Behavior<Question> => ({
    receiveBatch(questions) {
      for (const { reply, how } of questions) {
        if (how === 'answer') reply.resolve('yes');
        if (how === 'refuse') reply.reject(new Error('no'));
        if (how === 'throw') throw new Error('broken');
      }
    },
  });
  const ask = (how: Question['how']) =>
    (system.find<Question>('test', 'a') ?? spawn(oracle)).ask<string>(
      (reply) => ({ reply, how }),
      soon,
    );

  it('gives the answer, and leaves no timer', async () => {
    expect(await ask('answer')).toBe('yes');
    expect(timers.count).toBe(0);
  });

  it('rejects with what the actor rejects with, and the actor goes on', async () => {
    await expect(ask('refuse')).rejects.toThrow('no');
    expect(failures).toEqual([]);
    expect(await ask('answer')).toBe('yes');
  });

  it('fails when the actor throws, and keeps the cause', async () => {
    await expect(ask('throw')).rejects.toMatchObject({
      code: 'failed',
      cause: { message: 'broken' },
    });
  });

  it('times out by the port', async () => {
    const forgotten = ask('forget');
    await settle();
    timers.advance(50);
    await expect(forgotten).rejects.toMatchObject({ code: 'timed_out' });
  });

  it('rejects what still waits when the actor ends, and what comes later', async () => {
    const held = gate();
    const ref = spawn<number>(() => ({ receiveBatch: () => held.opened }));
    ref.tell(0);
    await settle();
    const asked = ref.ask(() => 1, soon);
    const stopped = system.stop();
    held.open();
    await expect(asked).rejects.toMatchObject({ code: 'stopped' });
    await stopped;
    await expect(ref.ask(() => 2, soon)).rejects.toMatchObject({ code: 'stopped' });
    expect(isRunning()).toBe(false);
  });
});

describe('an actor that throws', () => {
  async function send(...messages: string[]): Promise<void> {
    for (const message of messages) {
      system.find<string>('test', 'a')?.tell(message);
      await settle();
    }
  }
  const fail = (times: number) => send(...Array<string>(times).fill('throw'));
  const spawnFaulty = (log: string[]) =>
    spawn<string>(() => {
      log.push('started');
      return {
        receiveBatch: (messages) => {
          if (messages.includes('throw')) throw new Error('broken');
          log.push(...messages);
        },
        stopped: () => void log.push('stopped'),
      };
    });

  it('restarts with a new behaviour', async () => {
    const log: string[] = [];
    spawnFaulty(log);
    await send('throw', 'next');
    expect(log).toEqual(['started', 'stopped', 'started', 'next']);
    expect(failures).toMatchObject([{ address: 'test/a', outcome: 'restarted' }]);
  });

  it('ends after more than five restarts within a minute', async () => {
    spawnFaulty([]);
    await fail(5);
    timers.advance(60_000);
    await fail(5);
    expect(isRunning()).toBe(true);
    await fail(1);
    expect(isRunning()).toBe(false);
    expect(failures.at(-1)?.outcome).toBe('escalated');
    expect(timers.count).toBe(0);
  });
});

describe('context', () => {
  it('tells later by the port, and forgets when the actor ends', async () => {
    const seen: string[] = [];
    spawn<string>(() => ({
      receiveBatch: (messages, { schedule }) => {
        seen.push(...messages);
        if (messages[0] !== 'start') return;
        schedule(10, 'first');
        schedule(20, 'second');
        schedule(15, 'cancelled')();
      },
    })).tell('start');
    await settle();
    timers.advance(15);
    await settle();
    expect(seen).toEqual(['start', 'first']);
    await system.stop();
    expect(timers.count).toBe(0);
  });

  it('lets an actor end itself, and only then frees its address', async () => {
    const start = () => spawn<string>(() => ({ receiveBatch: (_, context) => context.stop() }));
    start().tell('go');
    expect(start).toThrow('test/a');
    await settle();
    expect(isRunning()).toBe(false);
    start();
    expect(isRunning()).toBe(true);
  });
});
