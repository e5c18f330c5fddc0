// A host's agent is an actor: its parts post events to one mailbox, and `#handle` says what each
// event causes. No handler waits. Work on the kernel goes to `AgentSteps`, which does it in order.
//
// The service and the simulation both run this class, and differ only in the ports. The agent needs
// no manager to start, and none to go on (P12).

import type { PageRequest, SkeinError } from '@skein/contracts';
import { HostEndpoints } from './containers/host-endpoints';
import type { HostState } from './host-state';
import { DriftCheck } from './kernel/drift-check';
import { Reconciler } from './kernel/reconciler';
import type { AgentEvent } from './mailbox';
import { HeartbeatLoop } from './managers/heartbeat-loop';
import { HostStatus } from './managers/host-status';
import { LateRuns } from './managers/late-runs';
import { PushGate } from './managers/push-gate';
import { UseReports } from './managers/use-reports';
import { StatementExchange } from './peers/statement-exchange';
import type { AgentPorts, Listener } from './ports';
import { SavedStart } from './saved/saved-start';
import { stoppedItem } from './share/own-endpoint';
import { AgentSteps } from './steps';

export class Agent {
  readonly reconciler: Reconciler;
  readonly status: HostStatus;
  readonly pushes: PushGate;
  readonly heartbeats: HeartbeatLoop;
  readonly endpoints: HostEndpoints;
  readonly #listeners: readonly Listener[];
  readonly #drift: DriftCheck;
  readonly #reports: UseReports;
  readonly #runs: LateRuns;
  readonly #savedStart: SavedStart;
  readonly #exchange: StatementExchange;
  readonly #steps: AgentSteps;

  /** Each part gets only parts that are built before it. Nothing runs before `start` is called. */
  constructor(
    readonly state: HostState,
    ports: AgentPorts,
  ) {
    const { hostId, bootId, settings, files, loaded, tunnel, ledger } = state;
    const base = { ...state, ...ports };
    this.#listeners = ports.listeners;

    // The kernel.
    const reconciler = (this.reconciler = new Reconciler(base));
    const drift = (this.#drift = new DriftCheck({ ...base, reconciler }));

    // The managers.
    const reports = (this.#reports = new UseReports(base));
    const faultSources = [...ports.listeners, tunnel, ledger, reports];
    const status = (this.status = new HostStatus({ ...base, reconciler, faultSources }));
    const pushes = (this.pushes = new PushGate({ ...base, status }));
    const heartbeats = (this.heartbeats = new HeartbeatLoop({
      ...base,
      registration: () => ({ id: hostId, bootId, vtep: settings.vtep, ...ports.registration() }),
      heartbeat: () => ({ ...status.heartbeat, ...ports.heartbeat() }),
      needsLease: () => reconciler.guarded.length > 0,
    }));
    this.#runs = new LateRuns({ ...base, saved: loaded?.own ?? [], storage: files.runs });
    const savedStart = (this.#savedStart = new SavedStart(base));

    // The other hosts, and the containers.
    const exchange = (this.#exchange = new StatementExchange({ ...base, heartbeats }));
    const parts = { ...base, reports, status, heartbeats, savedStart, exchange };
    const endpoints = (this.endpoints = new HostEndpoints(parts));

    this.#steps = new AgentSteps({ ...parts, reconciler, drift, pushes, endpoints });
    state.mailbox.open((event) => this.#handle(event));
  }

  /** Gives a manager a moment to answer, and then runs from the saved state. */
  start(): void {
    this.#savedStart.start();
  }

  /** Invariant (P1): a restored store also learns what the host may use from its saved state. */
  async reportEndpoints(page: PageRequest): Promise<ReturnType<HostState['ledger']['report']>> {
    const { hostId, own, ledger } = this.state;
    await this.#savedStart.now();
    const stopped = own.idle.map((use) => stoppedItem(use, hostId));
    return ledger.report(page, stopped);
  }

  /** The cluster does not know this host's key. So what an earlier boot has saved must not run. */
  disown(refusal: SkeinError): void {
    const { loaded, saved } = this.state;
    this.heartbeats.noteTrouble(refusal);
    if (loaded !== undefined && !saved.isConfirmed) this.#removeNetworks(refusal);
  }

  /** Resolves when no new connection goes to this host's containers, or through this host. */
  async withdrawHost(): Promise<void> {
    this.endpoints.cluster.isHostStopping = true;
    this.reconciler.arePortsClosed = true;
    await Promise.all([this.endpoints.withdraw(() => true), this.state.mailbox.program(true)]);
  }

  /** Leaves the kernel as it is, since the data plane outlives the agent (P4). */
  stop(): void {
    const { link, revived, tunnel } = this.state;
    const managers = [this.#savedStart, this.heartbeats, link, this.#reports, this.#runs];
    for (const part of [...managers, this.#exchange, revived, tunnel, this.#steps, this.#drift])
      part.stop();
  }

  #handle(event: AgentEvent): void {
    const { mailbox, saved, link, own, waiters } = this.state;
    for (const listener of this.#listeners) listener.event?.(event);
    switch (event.kind) {
      case 'push':
      case 'program':
      case 'checkDue':
      case 'kernelRead':
        return this.#steps.add(event);
      case 'hostsLost':
        this.reconciler.lostHosts = event.hosts;
        return mailbox.post({ kind: 'program', isWhole: true });
      case 'save':
        return saved.note(event.change);
      case 'use':
        this.#reports.stepped(event.key, event.isReportDue);
        return this.#runs.stepped(event.key);
      case 'reportOverdue':
        // A quiet host learns only from a heartbeat whether the managers are gone.
        void this.heartbeats.beatNow();
        this.#runs.check();
        return mailbox.post({ kind: 'program' });
      case 'frame':
        return this.#exchange.receive(event.networkId, event.from, event.bytes);
      case 'registrationChanged':
        return this.heartbeats.renew();
      case 'registered':
        this.pushes.open(event.reply.minRevision);
        return this.#connect(event.reply.peers.map(({ gossip }) => gossip));
      case 'savedStarted':
        return this.#connect();
      case 'heartbeatEnded':
        if (event.isAnswered && link.answered())
          for (const listener of this.#listeners) listener.resume?.();
        return this.#steps.updateLink();
      case 'natsChanged':
        return this.#steps.updateLink();
      case 'linkChanged':
        saved.note({ aloneSince: link.aloneSince ?? null });
        waiters.check();
        this.#runs.check();
        if (own.aheadKeys.size === 0) return this.#exchange.changed();
        return mailbox.post({ kind: 'program' });
      case 'leaseGranted':
        return void this.reconciler.guard.granted(event.sentAt, event.leaseMs);
      case 'tooOld':
        return this.pushes.close(event.refusal);
      case 'dismissed':
        return this.#removeNetworks(event.refusal);
      case 'displaced':
        // Two agents with one key would share the pushes, and take each other's tunnels.
        return this.stop();
      case 'managersListed':
      case 'enrolmentChanged':
      case 'handshakesRead':
      case 'repaired':
        // These concern only the listeners.
        return;
    }
  }

  #connect(gossip?: readonly string[]): void {
    this.endpoints.cluster.connect();
    for (const listener of this.#listeners) listener.connect?.(gossip);
  }

  #removeNetworks(refusal: SkeinError): void {
    // The runtimes' calls then fail with the reason, instead of a timeout.
    this.#connect([]);
    this.pushes.withdraw(refusal).catch((thrown: unknown) => {
      const facts = { fault: String(thrown) };
      this.state.logger.error(facts, 'failed to remove the networks of this host');
    });
  }
}
