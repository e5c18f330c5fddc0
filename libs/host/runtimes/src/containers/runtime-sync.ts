// Keeps Skein in line with the containers of one runtime. It follows the runtime's events, and
// regularly compares all containers, so that a missed event is corrected. It passes both to the
// reporter, the repetition of failed starts, and the release of removed containers' addresses.

import type { AgentEvent, Part, ShareChanges } from '@skein/agent';
import { elapsed, every, Rounds } from '@skein/basics';
import { EngineNotRunning } from '@skein/machine';
import { report, type Report } from '@skein/problems';
import type { Container, ListedContainer } from './container';
import { renamed, withoutFuture } from './leftovers/kept-addresses';
import { ContainerReporter, type ContainerReporterOptions } from './reports/container-reporter';
import type { ContainerEvent } from './runtime';
import { FailedStarts, type FailedStartsOptions } from './starts/failed-starts';

export interface RuntimeSyncOptions<Inspected extends Container = Container>
  extends ContainerReporterOptions<Inspected>, Omit<FailedStartsOptions, 'runtime'> {
  /** Lists the containers for a comparison. Docker's plugin corrects its own state meanwhile. */
  readonly survey?: () => Promise<ListedContainer[]>;
}

const compareEveryMs = 10_000;
/** A comparison inspects each container, which takes up to a tenth of this. */
const busyMsPerContainer = 100;
/** A host is calm after this long without an event, a call, a change of the share or an error. */
const calmMs = 60_000;
const calmMsPerContainer = 5_000;
const longestCalmMs = 300_000;
const reconnectMs = 1_000;
/** The containers of a starting engine wait for their names. */
const reconnectToStartingMs = 200;

/** Longer than a restart of Docker, or the time between its stop and the agent's at a shutdown. */
const awayForMs = 30_000;

export class RuntimeSync<Inspected extends Container = Container> implements Part {
  readonly reporter: ContainerReporter<Inspected>;
  readonly starts: FailedStarts;
  readonly #comparisons: Rounds;
  readonly #removals: Rounds;
  /** Present while the runtime's events are followed. */
  #following: AbortController | undefined;
  #state: 'new' | 'connected' | 'stopped' = 'new';
  #activeAtMs = 0;
  #comparedAtMs = 0;
  /** Since when the runtime has not answered. One that is starting counts as an answer. */
  #awaySinceMs: number | undefined;
  #cancelInterval: (() => void) | undefined;
  /** The networks with discovery and their variables, as last seen. */
  #discoveryOptions = '';

  constructor(private readonly options: RuntimeSyncOptions<Inspected>) {
    const onDescribed = (container: Container): void => this.#releaseFormer(container);
    this.reporter = new ContainerReporter({ ...options, onDescribed });
    this.starts = new FailedStarts(options);
    this.#comparisons = new Rounds(() => this.#tryCompare(), options);
    const release = (): Promise<void> =>
      options.errors.attempt('removed containers', () => this.#releaseRemoved());
    this.#removals = new Rounds(release, options);
  }

  event({ kind }: AgentEvent): void {
    if (kind === 'connected') this.connect();
    // The removals of containers are due, which needed a manager.
    if (kind === 'managerReturned') this.compare();
    if (kind !== 'storeRestored') return;
    this.reporter.forgetSent();
    this.compare();
  }

  /** Later calls have no effect. */
  connect(): void {
    if (this.#state !== 'new') return;
    this.#state = 'connected';
    this.noteActivity();
    this.#cancelInterval = every(this.options.time, compareEveryMs, () => this.#compareIfDue());
    this.#followIfNeeded();
    this.starts.start();
  }

  shareChanged(changes: ShareChanges | null): void {
    this.noteActivity();
    this.starts.shareChanged();
    if (changes !== null) return;
    this.#followIfNeeded();
    // The listings change when a network turns discovery on or off, or names other variables.
    const listed = this.options.endpoints.side
      .share()
      .networks.filter(({ discovery }) => discovery);
    const options = listed.map(({ id, discoveryEnv }) => `${id} ${discoveryEnv}`).join();
    if (options !== this.#discoveryOptions) this.compare();
    this.#discoveryOptions = options;
  }

  problems(): Report[] {
    const { runtime, endpoints, errors, time } = this.options;
    const isAway = time.monotonicMs() - (this.#awaySinceMs ?? Infinity) >= awayForMs;
    // Podman has no process that must run.
    const isMissed =
      isAway &&
      errors.runtime === 'docker' &&
      (runtime.endpoints().size > 0 || endpoints.stopped.some((use) => runtime.keeps(use)));
    return isMissed ? [report('engine_silent.stopped', {})] : this.reporter.problems;
  }

  async stop(): Promise<void> {
    this.#state = 'stopped';
    this.#cancelInterval?.();
    const compared = this.#comparisons.stop();
    void this.#removals.stop();
    this.reporter.stop();
    this.starts.stop();
    this.options.errors.stop();
    this.#following?.abort();
    await this.options.runtime.close();
    await compared;
  }

  /** To be called with each call of the runtime. */
  noteActivity(): void {
    this.#activeAtMs = this.options.time.monotonicMs();
  }

  /** To be called when a call that names its container has attached it. */
  attached(containerId: string): void {
    this.#followIfNeeded();
    this.#handle({ kind: 'connected', id: containerId });
  }

  /** To be called when a call of the runtime has failed. */
  refused(): void {
    this.#followIfNeeded();
    this.starts.expect();
  }

  /** Starts a comparison, or another one after the one that is running. */
  compare(): void {
    if (this.#following !== undefined) void this.#comparisons.run();
  }

  /** To be called when a stopped container may have lost its place in a network. */
  releaseRemoved(): void {
    void this.#removals.run();
  }

  /** If it has got new addresses, the former ones lead to it only after their release. */
  #releaseFormer({ id, name }: Container): void {
    const hasFormer = this.options.endpoints.stopped.some(
      ({ container }) => container?.id === id || container?.name === name,
    );
    if (hasFormer) this.#removals.wake();
  }

  #compareIfDue(): void {
    const { runtime, errors, time } = this.options;
    if (!this.#followIfNeeded()) return;
    if (!errors.isEmpty) this.noteActivity();
    const nowMs = time.monotonicMs();
    const count = runtime.endpoints().size;
    const isCalm = nowMs - this.#activeAtMs > calmMs;
    const calmPauseMs = Math.min(longestCalmMs, Math.max(calmMs, count * calmMsPerContainer));
    const pauseMs = isCalm ? calmPauseMs : count * busyMsPerContainer - compareEveryMs;
    if (nowMs - this.#comparedAtMs >= pauseMs && !this.#comparisons.isRunning) this.compare();
  }

  /** Returns whether the events are followed. Podman's service ends while nobody calls it. */
  #followIfNeeded(): boolean {
    if (this.#state === 'connected' && this.options.runtime.isNeeded()) {
      if (this.#following === undefined) void this.#follow();
      return true;
    }
    this.#following?.abort();
    this.#following = undefined;
    return false;
  }

  async #follow(): Promise<void> {
    const { runtime, errors, time } = this.options;
    const { signal } = (this.#following = new AbortController());
    while (!signal.aborted && this.#followIfNeeded()) {
      let pauseMs = reconnectMs;
      try {
        const ended = runtime.follow((event) => this.#handle(event), signal);
        this.compare();
        await ended;
      } catch (thrown) {
        if (!signal.aborted) errors.failed('events', thrown);
        const isStarting = thrown instanceof EngineNotRunning && thrown.isStarting;
        if (isStarting) pauseMs = reconnectToStartingMs;
        this.#awaySinceMs = isStarting ? undefined : (this.#awaySinceMs ?? time.monotonicMs());
      }
      if (!signal.aborted) await elapsed(time, pauseMs);
    }
  }

  #handle(event: ContainerEvent): void {
    const { kind } = event;
    if (this.#following === undefined) return;
    this.options.errors.succeeded('events');
    this.noteActivity();
    if (kind === 'started' || kind === 'removed') this.starts.refresh();
    if (kind === 'removed' || kind === 'disconnected' || kind === 'renamed') this.#removals.wake();
    // The calls of its stop were lost, and only a comparison finds what it has left behind.
    if (kind === 'removed' && this.reporter.isAttached(event.id)) this.compare();
    this.reporter.handle(event);
  }

  #tryCompare(): Promise<void> {
    const { runtime, survey = () => runtime.list(), errors, time } = this.options;
    this.#comparedAtMs = time.monotonicMs();
    return errors.attempt('compare', async () => {
      const containers = await survey();
      this.#awaySinceMs = undefined;
      await this.reporter.reportAll(containers);
      this.starts.refresh();
      this.releaseRemoved();
    });
  }

  async #releaseRemoved(): Promise<void> {
    const { runtime, endpoints } = this.options;
    // First, so that the list is newer than each stop.
    const stopped = endpoints.stopped.filter((use) => runtime.keeps(use));
    if (stopped.length === 0) return;
    const containers = await runtime.list();
    const unneeded = withoutFuture(stopped, containers);
    // The list may be older than a start.
    const still = endpoints.stopped.filter(
      (use) => stopped.includes(use) && !unneeded.includes(use),
    );
    for (const { use, name } of renamed(still, containers)) endpoints.renameStopped(use, name);
    await Promise.all(unneeded.map(({ id }) => endpoints.giveBack(id)));
  }
}
