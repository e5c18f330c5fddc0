// Keeps the receivers of alerts, and sends them the starts and ends of problems. A message is in
// the store before it is sent, and until its receiver has taken it. So the next registry may send
// it a second time, but never loses it.

import { Mutex, Rounds, tryOr } from '@skein/basics';
import { keys, maxAlerts, SkeinError } from '@skein/contracts';
import type { AlertSpec, AlertView, Operation, Problem } from '@skein/contracts';
import { put } from '@skein/ipam';
import { ofCluster, raise, type RaisedProblem } from '@skein/problems';
import { readAll } from '@skein/store-client';
import type { Managers } from '../managers/managers';
import type { Needs } from '../needs';
import { alertRecordSchema, type AlertRecord } from './alert-record';
import { heartbeatRequest, messageRequest, testRequest, type AlertRequest } from './alert-request';
import { isAnythingBroken, withNews, type Circumstances } from './alert-rule';

/** Only this port sees a URL in clear. */
export interface Receivers {
  /** Throws if this registry has no key. */
  seal(url: string): string;
  /** Empty if the URL cannot be decrypted. */
  describe(sealedUrl: string): Pick<AlertView, 'server' | 'urlDigest'>;
  /** Returns why the call has failed, without any part of the URL. Never rejects. */
  call(sealedUrl: string, request: AlertRequest): Promise<string | undefined>;
}

export interface AlertsOptions extends Needs<'store' | 'fence' | 'view' | 'time' | 'logger'> {
  readonly receivers: Receivers;
  readonly managers: Pick<Managers, 'list'>;
}

/** The calls of one receiver. */
interface Calls {
  fault?: string | undefined;
  failures: number;
  calledAt?: number;
  notBeforeMs: number;
}

const heartbeatMs = 60_000;
/** The pause doubles with each failure. */
const retryMs = { first: 10_000, longest: 300_000 };
/** One lost call is no problem. */
const maxQuietFailures = 2;

export class Alerts {
  readonly #mutex = new Mutex();
  readonly #rounds: Rounds;
  readonly #calls = new Map<string, Calls>();
  /** By name. Undefined until the store is read, and after a write with an unknown outcome. */
  #records: Map<string, AlertRecord> | undefined;
  #problems: readonly Problem[] = [];

  constructor(private readonly options: AlertsOptions) {
    const round = (): Promise<void> =>
      this.#round().catch((thrown: unknown) =>
        options.logger.failed('send alerts', { error: String(thrown) }),
      );
    this.#rounds = new Rounds(round, options);
  }

  /** To be called with each current list of the problems that have lasted. */
  follow(problems: readonly Problem[]): void {
    this.#problems = problems;
    if (this.#records?.size !== 0) void this.#rounds.run();
  }

  stop(): void {
    void this.#rounds.stop();
  }

  problems(): RaisedProblem[] {
    return [...(this.#records?.values() ?? [])].flatMap(({ name, isHeartbeat }) => {
      const { fault = '', failures } = this.#callsOf(name);
      if (failures <= maxQuietFailures) return [];
      const id = isHeartbeat ? 'alert_failing.heartbeat' : 'alert_failing.webhook';
      return raise(id, ofCluster, { name, fault });
    });
  }

  list(): Promise<{ alerts: AlertView[] }> {
    return this.#withRecords(async (records) => ({
      alerts: [...records.keys()].sort().map((name) => this.#viewOf(records.get(name)!)),
    }));
  }

  /** A new URL gets the messages that have waited for the former one. */
  set({ name, url, isHeartbeat }: AlertSpec): Promise<AlertView> {
    return this.#withRecords(async (records) => {
      const before = records.get(name);
      if (before === undefined && records.size >= maxAlerts)
        throw new SkeinError('limit_reached', `A cluster can have ${maxAlerts} alerts`);
      const state =
        before?.isHeartbeat === isHeartbeat ? before : { told: {}, queue: [], dropped: 0 };
      const record = { ...state, name, isHeartbeat, sealedUrl: this.options.receivers.seal(url) };
      await this.#save(records, record);
      this.#calls.delete(name);
      return this.#viewOf(record);
    });
  }

  remove(name: string): Promise<void> {
    return this.#withRecords(async (records) => {
      recordIn(records, name);
      await this.#commit({ type: 'delete', key: keys.alert(name) });
      records.delete(name);
      this.#calls.delete(name);
    });
  }

  async test(name: string): Promise<Pick<AlertView, 'fault'>> {
    const record = await this.#withRecords(async (records) => recordIn(records, name));
    const request = record.isHeartbeat ? heartbeatRequest : testRequest(await this.#managerNames());
    const fault = await this.options.receivers.call(record.sealedUrl, request);
    // Only a round repeats a call, so a test that fails is no lasting problem.
    if (fault === undefined) this.#note(record, undefined);
    return { fault };
  }

  async #round(): Promise<void> {
    const { view, time } = this.options;
    const isDown = (id: string): boolean => (view.state.host(id)?.state ?? 'up') !== 'up';
    const now: Circumstances = { problems: this.#problems, isDown, nowMs: time.wallMs() };
    const all = await this.#withRecords(async (records) => {
      for (const record of [...records.values()].filter(({ isHeartbeat }) => !isHeartbeat))
        await this.#save(records, withNews(record, now));
      return [...records.values()];
    });
    const due = all.filter(({ name }) => time.monotonicMs() >= this.#callsOf(name).notBeforeMs);
    await Promise.all(
      due.map((record) => (record.isHeartbeat ? this.#beat(record, now) : this.#deliver(record))),
    );
  }

  async #beat(record: AlertRecord, now: Circumstances): Promise<void> {
    if (isAnythingBroken(now)) return;
    this.#note(record, await this.options.receivers.call(record.sealedUrl, heartbeatRequest));
  }

  /** Sends one message in a round, which stays within the rate limits of the chats. */
  async #deliver(record: AlertRecord): Promise<void> {
    const { name, sealedUrl, queue, dropped } = record;
    if (queue[0] === undefined) return;
    const { receivers, time } = this.options;
    const delivery = { managers: await this.#managerNames(), dropped, nowMs: time.wallMs() };
    const fault = await receivers.call(sealedUrl, messageRequest(queue[0], delivery));
    await this.#withRecords(async (records) => {
      const current = records.get(name);
      // It may have been removed or replaced meanwhile.
      if (current?.sealedUrl !== sealedUrl) return;
      this.#note(record, fault);
      if (fault !== undefined) return;
      await this.#save(records, { ...current, queue: current.queue.slice(1), dropped: 0 });
    });
  }

  #note({ name, isHeartbeat }: AlertRecord, fault: string | undefined): void {
    const { time } = this.options;
    const before = this.#callsOf(name);
    if (fault === undefined) {
      const notBeforeMs = time.monotonicMs() + (isHeartbeat ? heartbeatMs : 0);
      this.#calls.set(name, { failures: 0, calledAt: time.wallMs(), notBeforeMs });
      return;
    }
    const longestMs = isHeartbeat ? heartbeatMs : retryMs.longest;
    const notBeforeMs =
      time.monotonicMs() + Math.min(longestMs, retryMs.first * 2 ** before.failures);
    this.#calls.set(name, { ...before, fault, failures: before.failures + 1, notBeforeMs });
  }

  #callsOf(name: string): Calls {
    return this.#calls.get(name) ?? { failures: 0, notBeforeMs: -Infinity };
  }

  #viewOf({ name, isHeartbeat, sealedUrl, queue }: AlertRecord): AlertView {
    const { fault, calledAt } = this.#callsOf(name);
    const described = this.options.receivers.describe(sealedUrl);
    return { name, isHeartbeat, ...described, waiting: queue.length, fault, calledAt };
  }

  async #managerNames(): Promise<string> {
    const { managers } = await this.options.managers.list();
    return managers.map(({ id }) => id).join(', ');
  }

  #withRecords<Result>(
    work: (records: Map<string, AlertRecord>) => Promise<Result>,
  ): Promise<Result> {
    return this.#mutex.pass(async () => work((this.#records ??= await this.#read())));
  }

  /** A damaged record becomes a receiver without a URL, whose calls fail until it is added again. */
  async #read(): Promise<Map<string, AlertRecord>> {
    const { kvs } = await readAll(this.options.store, { prefix: keys.alerts });
    return new Map(
      kvs.map(({ key, value }) => {
        const name = key.slice(keys.alerts.length);
        const damaged = { name, isHeartbeat: true, sealedUrl: '', told: {}, queue: [], dropped: 0 };
        return [name, tryOr(() => alertRecordSchema.parse(JSON.parse(value)), damaged)];
      }),
    );
  }

  async #save(records: Map<string, AlertRecord>, record: AlertRecord): Promise<void> {
    if (JSON.stringify(record) === JSON.stringify(records.get(record.name))) return;
    await this.#commit(put(keys.alert(record.name), record));
    records.set(record.name, record);
  }

  async #commit(operation: Operation): Promise<void> {
    const { store, fence } = this.options;
    try {
      const { succeeded } = await store.txn({ compare: [fence()], success: [operation] });
      if (!succeeded) throw new SkeinError('unavailable', 'Another registry has become active');
    } catch (thrown) {
      this.#records = undefined;
      throw thrown;
    }
  }
}

function recordIn(records: ReadonlyMap<string, AlertRecord>, name: string): AlertRecord {
  const record = records.get(name);
  if (record !== undefined) return record;
  throw new SkeinError('alert_not_found', `Alert '${name}' not found`, { field: 'alert' });
}
