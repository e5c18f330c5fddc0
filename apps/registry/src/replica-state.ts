// State that every replica of the registry keeps, active or not: the view of the committed state and the history. So a standby has both
// when it becomes active.

import { join } from 'node:path';
import { mkdirSync } from 'node:fs';
import type { MessagePort, Worker } from 'node:worker_threads';
import { settingsContract, type KeyValue, type RevisionEvents } from '@skein/contracts';
import { FailingTasks, type Logger, type Messenger } from '@skein/messaging';
import { FreshView, StoreFollower } from '@skein/registry';
import type { Store } from '@skein/store-client';
import { diskFault } from './history/disk-fault';
import { EventPublisher } from './history/event-publisher';
import type { HistoryStore } from './history/history-store';
import { connectHistory, startHistoryThread } from './history/history-thread';
import { HistoryTrimmer, type HistoryLimits } from './history/history-trimmer';
import { HistoryWriter } from './history/history-writer';
import type { Time } from '@skein/basics';
import { containerNameOf } from '@skein/share';

export interface ReplicaStateOptions {
  readonly store: Store;
  readonly messenger: Pick<Messenger, 'publishEvent' | 'request'>;
  readonly time: Time;
  readonly logger: Logger;
  readonly dataDir: string;
  readonly historyLimits: HistoryLimits;
  readonly historyThread?: (path: string) => Worker | MessagePort;
}

export class ReplicaState {
  readonly view: FreshView;
  readonly history: HistoryStore;
  readonly writer: HistoryWriter;
  readonly trimmer: HistoryTrimmer;
  readonly publisher: EventPublisher;
  readonly tasks: FailingTasks;
  readonly #follower: StoreFollower;

  private constructor(
    private readonly options: ReplicaStateOptions,
    dependencies: { view: FreshView; history: HistoryStore; writer: HistoryWriter },
  ) {
    const { store, messenger, time } = options;
    this.tasks = new FailingTasks(time);
    const logger = this.tasks.withLogger(options.logger);
    this.view = dependencies.view;
    this.history = dependencies.history;
    this.writer = dependencies.writer;
    this.publisher = new EventPublisher(messenger, time);
    this.trimmer = new HistoryTrimmer({
      ...options.historyLimits,
      store: this.history,
      time,
      logger,
      clusterMaxAgeMs: async () => (await messenger.request(settingsContract, {})).historyMs,
    });
    this.#follower = new StoreFollower({ store, time, logger }, this.#following());
  }

  static async open(options: ReplicaStateOptions): Promise<ReplicaState> {
    const { store, time, logger, dataDir, historyThread = startHistoryThread } = options;
    mkdirSync(dataDir, { recursive: true });
    const view = new FreshView({ store, time, logger });
    let replica: ReplicaState | undefined = undefined;
    const onReplaced = (reason: string): void => {
      logger.error({ reason }, 'registry.db is damaged: rebuilding the history from the store');
      replica?.writer.startOver();
      void replica?.reload();
    };
    const path = join(dataDir, 'registry.db');
    const history = connectHistory({ path, start: historyThread, time, onReplaced });
    const networkName = (id: string): string | undefined => view.state.network(id)?.name;
    const endpointName = (id: string): string | undefined => {
      const endpoint = view.state.endpoint(id);
      return endpoint && containerNameOf(endpoint);
    };
    const names = { networkName, endpointName };
    const writer = new HistoryWriter({ store: history, logger, ...names });
    await writer.open();
    replica = new ReplicaState(options, { view, history, writer });
    return replica;
  }

  get historyFault(): string | undefined {
    return diskFault(this.options.dataDir, this.writer.failure);
  }

  /** Resolves when the state has been read. */
  start(): Promise<void> {
    this.trimmer.start();
    return this.#follower.start();
  }

  /** Reads the whole state again and continues from there. */
  reload(): Promise<void> {
    return this.#follower.restart();
  }

  async close(): Promise<void> {
    this.#follower.stop();
    this.trimmer.stop();
    await this.writer.close();
    await this.history.close();
  }

  #following() {
    const { view, writer, publisher } = this;
    return {
      onState: (revision: number, kvs: KeyValue[]) => view.reset(revision, kvs),
      onEvents: (revisions: RevisionEvents[]) => {
        const fresh = revisions.filter(({ revision }) => revision > view.revision);
        view.advance(revisions);
        writer.take(revisions);
        publisher.take(fresh);
      },
      onProgress: (revision: number) => {
        view.progress(revision);
        writer.progress(revision);
      },
      resumeAt: () => writer.resumeAt,
      wantsAddresses: () => !writer.isComplete,
      onAddresses: (revision: number, addresses: KeyValue[]) =>
        writer.compareWith({ revision, at: this.options.time.wallMs(), addresses }),
      onGap: (revision: number, addresses: KeyValue[]) =>
        writer.gap(revision, this.options.time.wallMs(), addresses),
    };
  }
}
