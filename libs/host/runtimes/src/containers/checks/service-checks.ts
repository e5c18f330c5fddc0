// Runs the health checks of services against their backends on this host, and reports the results to the registry when they change.

import type { AgentEvent, ClusterSide, Part, ShareChanges } from '@skein/agent';
import { SkeinError } from '@skein/contracts';
import { canonicalJson, type ServiceCheck } from '@skein/share';
import type { Needs } from '../../needs';
import type { CheckTarget } from './run-check';

export interface ServiceChecksOptions extends Needs<'hostId' | 'time' | 'logger'> {
  readonly cluster: Pick<ClusterSide, 'share' | 'committed' | 'describe'>;
  /** Resolves to why the check has failed, or to null. */
  readonly run: (target: CheckTarget) => Promise<string | null>;
  /** The path of a network's namespace. */
  readonly namespaceOf: (vni: number) => string;
}

/** The check of one service against one backend. */
interface Watch extends CheckTarget {
  readonly check: Required<Omit<ServiceCheck, 'path'>> & ServiceCheck;
  readonly service: string;
  readonly backend: Backend;
  /** Why it fails. Null: it passes. Absent: it has no result yet. */
  fault?: string | null;
  failuresInRow: number;
  /** How many more times it is repeated early. None once it has passed. */
  earlyRuns: number;
  cancel?: () => void;
  isEnded?: true;
}

interface Backend {
  readonly endpointId: string;
  readonly network: string;
  /** By service. */
  readonly watches: Map<string, Watch>;
  /** The last report that the registry has taken. */
  sent?: string | undefined;
  isSending?: boolean;
}

const defaults = { intervalMs: 2_000, timeoutMs: 1_000, failures: 2 };
const leastIntervalMs = 100;
const maxTimeoutMs = 60_000;
const maxIntervalMs = 3_600_000;
/** A new backend is checked more often at first, so that it serves soon after it listens. */
const early = { runs: 20, intervalMs: 250 };
/** If 1,000 backends all hang, a round takes four timeouts. */
const maxRunning = 256;
/** Changes of the share within this time are read together. */
const settleMs = 100;
const retryMs = 1_000;

export class ServiceChecks implements Part {
  readonly #backends = new Map<string, Backend>();
  /** The longest due first. */
  readonly #due = new Set<Watch>();
  #running = 0;
  #isStopped = false;
  #cancelReading: (() => void) | undefined;

  constructor(private readonly options: ServiceChecksOptions) {}

  stop(): void {
    this.#isStopped = true;
    this.#cancelReading?.();
    for (const { watches } of this.#backends.values()) watches.forEach((watch) => this.#end(watch));
  }

  shareChanged(changes: ShareChanges | null): void {
    if (this.#isStopped || changes?.services.length === 0) return;
    this.#cancelReading ??= this.options.time.after(settleMs, () => {
      this.#cancelReading = undefined;
      this.#readShare();
    });
  }

  event({ kind }: AgentEvent): void {
    if (kind !== 'storeRestored') return;
    for (const backend of this.#backends.values()) {
      backend.sent = undefined;
      void this.#report(backend);
    }
  }

  #readShare(): void {
    const wanted = new Set<Watch>();
    const { networks, services = [] } = this.options.cluster.share();
    const vnis = new Map(networks.map(({ id, vni }) => [id, vni]));
    for (const { networkId, name, options, backends } of services) {
      const vni = vnis.get(networkId);
      if (options?.check === undefined || vni === undefined) continue;
      const netns = this.options.namespaceOf(vni);
      const check = withinLimits(options.check);
      for (const { endpointId, host, addresses, state } of backends) {
        const [address] = addresses;
        if (host !== this.options.hostId || state === 'gone' || address === undefined) continue;
        const backend = this.#backends.get(endpointId) ?? {
          endpointId,
          network: networkId,
          watches: new Map<string, Watch>(),
        };
        this.#backends.set(endpointId, backend);
        wanted.add(this.#watch(backend, name, { netns, address, check }));
      }
    }
    for (const backend of this.#backends.values()) {
      const unwanted = [...backend.watches.values()].filter((watch) => !wanted.has(watch));
      for (const watch of unwanted) this.#end(watch);
      if (backend.watches.size === 0) this.#backends.delete(backend.endpointId);
      if (unwanted.length > 0) void this.#report(backend);
    }
    this.#runDue();
  }

  #watch(backend: Backend, service: string, target: Pick<Watch, keyof CheckTarget>): Watch {
    const known = backend.watches.get(service);
    if (known !== undefined) {
      if (canonicalJson(known.check) === canonicalJson(target.check)) return known;
      this.#end(known);
    }
    const watch = { ...target, service, backend, failuresInRow: 0, earlyRuns: early.runs };
    backend.watches.set(service, watch);
    this.#due.add(watch);
    return watch;
  }

  #end(watch: Watch): void {
    watch.isEnded = true;
    watch.cancel?.();
    watch.backend.watches.delete(watch.service);
    this.#due.delete(watch);
  }

  #runDue(): void {
    for (const watch of this.#due) {
      if (this.#running >= maxRunning) return;
      this.#due.delete(watch);
      void this.#run(watch);
    }
  }

  async #run(watch: Watch): Promise<void> {
    const { run, time, logger } = this.options;
    this.#running += 1;
    // A fault of this host says nothing about the backend.
    const fault = await run(watch).catch((thrown: unknown) => {
      const facts = { service: watch.service, fault: String(thrown) };
      logger.failed('run a health check', facts, watch.earlyRuns === 1 ? 'warn' : 'debug');
      return undefined;
    });
    this.#running -= 1;
    this.#runDue();
    if (watch.isEnded === true) return;
    if (fault !== undefined) noteResult(watch, fault);
    void this.#report(watch.backend);
    const { intervalMs } = watch.check;
    const pauseMs = watch.earlyRuns > 0 ? Math.min(intervalMs, early.intervalMs) : intervalMs;
    watch.earlyRuns = Math.max(0, watch.earlyRuns - 1);
    watch.cancel = time.after(pauseMs, () => {
      this.#due.add(watch);
      this.#runDue();
    });
  }

  /** Waits until all checks of the backend have a result, since a report replaces that of an earlier run of the agent. */
  async #report(backend: Backend): Promise<void> {
    const { hostId: host, cluster, time, logger } = this.options;
    const { endpointId, network } = backend;
    const watches = [...backend.watches.values()];
    if (backend.isSending === true || watches.some(({ fault }) => fault === undefined)) return;
    const results = {
      checks: Object.fromEntries(
        watches.map(
          ({ service, fault }) => [service, fault === null ? 'passing' : 'failing'] as const,
        ),
      ),
      checkFaults: Object.fromEntries(
        watches.flatMap(({ service, fault }) => (fault ? [[service, fault]] : [])),
      ),
    };
    const text = JSON.stringify(results);
    if (this.#isStopped || text === backend.sent || !cluster.committed(endpointId)) return;
    backend.isSending = true;
    let pauseMs = 0;
    try {
      await cluster.describe({ host, network, endpointId, ...results });
      backend.sent = text;
    } catch (thrown) {
      const { code, message } = SkeinError.from(thrown);
      logger.debug({ endpoint: endpointId, code, message }, 'failed to report a health check');
      // It may have been committed.
      [backend.sent, pauseMs] = [undefined, retryMs];
    }
    time.after(pauseMs, () => {
      backend.isSending = false;
      if (backend.watches.size > 0) void this.#report(backend);
    });
  }
}

function withinLimits(check: ServiceCheck): Watch['check'] {
  const { intervalMs = defaults.intervalMs, timeoutMs = defaults.timeoutMs } = check;
  return {
    ...check,
    intervalMs: Math.min(Math.max(intervalMs, leastIntervalMs), maxIntervalMs),
    timeoutMs: Math.min(timeoutMs, maxTimeoutMs),
    failures: check.failures ?? defaults.failures,
  };
}

/** The first result counts at once. Later reasons are not kept, so that a failing backend causes no more writes. */
function noteResult(watch: Watch, fault: string | null): void {
  watch.failuresInRow = fault === null ? 0 : watch.failuresInRow + 1;
  if (fault === null) [watch.fault, watch.earlyRuns] = [null, 0];
  else if (watch.fault === undefined || watch.failuresInRow === watch.check.failures)
    watch.fault = fault;
}
