// Runs the tests of the cluster one after another, and deletes what they have made. A test does not depend on its client. It lives in
// the memory of one activation of the registry, so a test's network is abandoned whenever the active registry is running no test.

import { elapsed, Mutex, type Time } from '@skein/basics';
import {
  closeTestContract,
  deleteNetworkContract,
  maxBatch,
  SkeinError,
  testOf,
  type ParsedRequestOf,
  type startTestContract,
  type TestReport,
} from '@skein/contracts';
import type { Logger, RequestContext } from '@skein/messaging';
import type { SendCommand } from '../network-commands';
import type { IdGenerator } from '../ports';
import type { NetworkEntry } from '../state/entries';
import { testContext, TestRun, testService, type TestRunOptions } from './test-run';
import { byName } from './verdicts';

export interface ClusterTestsOptions extends TestRunOptions {
  readonly send: SendCommand;
  /** Whether this process is certainly the active registry now. */
  readonly isActive: () => boolean;
  readonly ids: IdGenerator;
  readonly time: Time;
  readonly logger: Logger;
}

const keptReports = 8;
const maxUnfinished = 3;
/** A network can be deleted when its hosts have unplugged its endpoints, or are down. */
const deletion = { attempts: 40, pauseMs: 250 };
const sweepAfterMs = 2_000;

export class ClusterTests {
  readonly #mutex = new Mutex();
  /** By the command that started the test, oldest first. */
  readonly #reports = new Map<string, TestReport>();
  #stopWatching: (() => void) | undefined;
  #cancelSweep: (() => void) | undefined;

  constructor(private readonly options: ClusterTestsOptions) {}

  /** A network may also appear later: a former registry's request can still be under way, and a restore brings old ones back. */
  start(): void {
    const { view } = this.options;
    let seen = view.networkChanges;
    this.#stopWatching = view.onChange(() => {
      if (seen !== view.networkChanges) this.#sweepSoon();
      seen = view.networkChanges;
    });
    this.#sweepSoon();
  }

  stop(): void {
    this.#stopWatching?.();
    this.#stopWatching = undefined;
    this.#cancelSweep?.();
  }

  async begin(
    { command, hosts: chosen, outside }: ParsedRequestOf<typeof startTestContract>,
    { deadline }: RequestContext,
  ): Promise<TestReport> {
    const { view, ids } = this.options;
    const found = await Promise.all((chosen ?? []).map((each) => view.findHost(each, deadline)));
    const known = this.#reports.get(command);
    if (known !== undefined) return known;
    const hosts = [...new Set(chosen === undefined ? view.state.hosts() : found)].sort(byName);
    if (hosts.length === 0)
      throw new SkeinError('host_not_found', 'The cluster has no hosts to test');
    if ([...this.#reports.values()].filter(({ state }) => state !== 'done').length >= maxUnfinished)
      throw new SkeinError('overloaded', 'Other tests are still running: try again in a minute');
    const run = new TestRun(ids.id().slice(0, 8), hosts, outside, this.options);
    const report: TestReport = {
      id: run.id,
      state: 'waiting',
      steps: run.steps,
      ok: false,
      elapsedMs: 0,
      pairs: { tested: 0, total: 0 },
      hosts: [],
      findings: [],
      leftovers: [],
    };
    this.#reports.set(command, report);
    for (const old of [...this.#reports.keys()].slice(0, -keptReports)) this.#reports.delete(old);
    void this.#mutex.pass(() => this.#carryOut(run, report));
    return report;
  }

  report(test: string): TestReport {
    const found = [...this.#reports.values()].find(({ id }) => id === test);
    if (found !== undefined) return found;
    const message = `Test ${test} not found. If the registry has restarted, it deletes the test's networks: run the test again`;
    throw new SkeinError('test_not_found', message, { field: 'test' });
  }

  /** Waits for the tests that have begun, and then deletes what any test has left. Never rejects. */
  sweep(): Promise<void> {
    return this.#mutex.pass(async () => {
      for (const test of this.#testsWithNetworks()) await this.#cleanUp(test);
      this.#cancelSweep = undefined;
      this.#sweepSoon();
    });
  }

  async #carryOut(run: TestRun, report: TestReport): Promise<void> {
    const { time } = this.options;
    const startedMs = time.monotonicMs();
    report.state = 'running';
    const results = await run.run();
    report.state = 'cleaning';
    await this.#cleanUp(run.id);
    const leftovers = this.#networksOf(run.id).map(({ name }) => name);
    const elapsedMs = Math.round(time.monotonicMs() - startedMs);
    Object.assign(report, results, { state: 'done', leftovers, elapsedMs });
  }

  #sweepSoon(): void {
    if (this.#stopWatching === undefined || this.#testsWithNetworks().size === 0) return;
    this.#cancelSweep ??= this.options.time.after(sweepAfterMs, () => void this.sweep());
  }

  #testsWithNetworks(): Set<string> {
    return new Set(this.options.view.state.networks().flatMap((network) => testOf(network) ?? []));
  }

  /** Never rejects. The networks go last, since they tell the next registry that something is left. */
  async #cleanUp(test: string): Promise<void> {
    const { view, messenger, isActive, logger } = this.options;
    // A registry that was replaced would delete the running test of its successor.
    if (!isActive() || view.isRestored) return;
    const forEach = (step: (network: NetworkEntry) => Promise<void>) =>
      Promise.all(
        this.#networksOf(test).map((network) =>
          step(network).catch((thrown: unknown) => {
            const facts = { network: network.name, error: String(thrown) };
            logger.failed('delete the network of a test', facts);
          }),
        ),
      );
    await forEach((network) => this.#empty(test, network));
    const up = view.state.hosts().filter(({ state }) => state === 'up');
    // An agent that misses this deletes its sandboxes by itself.
    await Promise.allSettled(
      up.map(({ id: instance }) => messenger.request(closeTestContract, { test }, { instance })),
    );
    await forEach((network) => this.#delete(network));
  }

  /** Detaches only the test's own endpoints. One of a user keeps the network until it is detached. */
  async #empty(test: string, { id }: NetworkEntry): Promise<void> {
    const { view, ports, send, time } = this.options;
    const context = testContext(test);
    if (view.state.servicesOf(id).get(testService)?.published !== undefined)
      await ports.clear(id, testService, context);
    const own = [...view.state.endpointsOf(id).values()]
      .filter(({ created }) => created.request === context.requestId)
      .map((endpoint) => endpoint.id);
    const cause = { request: context.requestId, at: time.wallMs() };
    while (own.length > 0) {
      const endpointIds = own.splice(0, maxBatch);
      const detach = { kind: 'detach', endpointIds, isSilent: false, cause } as const;
      await view.demandReached((await send(id, detach, context)).revision, context.deadline);
    }
  }

  async #delete({ id: network }: NetworkEntry): Promise<void> {
    const { view, messenger, time } = this.options;
    for (let left = deletion.attempts; left > 0; left -= 1) {
      if (!view.state.network(network) || view.state.endpointsOf(network).size > 0) return;
      try {
        // With force, a host that is down does not keep the network.
        const request = { network, force: true };
        const { revision } = await messenger.request(deleteNetworkContract, request);
        await view.reached(revision, sweepAfterMs);
        return;
      } catch (thrown) {
        if (SkeinError.from(thrown).code !== 'network_in_use') throw thrown;
      }
      await elapsed(time, deletion.pauseMs);
    }
  }

  #networksOf(test: string): NetworkEntry[] {
    return this.options.view.state.networks().filter((network) => testOf(network) === test);
  }
}
