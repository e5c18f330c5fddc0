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
import { HeartbeatLoop, type Heartbeat, type Registration } from './managers/heartbeat-loop';
import { limitReports } from './managers/host-reports';
import { HostStatus } from './managers/host-status';
import { LateRuns } from './managers/late-runs';
import { PushGate } from './managers/push-gate';
import { UseReports } from './managers/use-reports';
import { isFault, type Part } from './part';
import { StatementExchange } from './peers/statement-exchange';
import type { AgentPorts } from './ports';
import { SavedStart } from './saved/saved-start';
import { keyOf } from './share/current-share';
import { stoppedItem } from './share/own-endpoint';
import { AgentSteps } from './steps';

export class Agent {
  readonly reconciler: Reconciler;
  readonly status: HostStatus;
  readonly pushes: PushGate;
  readonly heartbeats: HeartbeatLoop;
  readonly endpoints: HostEndpoints;
  readonly #parts: readonly Part[];
  /** All that has timers or loops, in the order in which it was built. */
  readonly #running: { stop(): void }[];
  readonly #reports: UseReports;
  readonly #runs: LateRuns;
  readonly #savedStart: SavedStart;
  readonly #exchange: StatementExchange;
  readonly #steps: AgentSteps;

  /** Each object gets only those that are built before it. Nothing runs before `start`. */
  constructor(
    readonly state: HostState,
    ports: AgentPorts,
  ) {
    const { hostId, bootId, netnsPrefix, settings, kernel, underlay, files, time, logger } = state;
    const { mailbox, messenger, link, tunnel, ledger, waiters } = state;
    const { loaded, saved, committed, own, heard, revived, current } = state;
    const { parts, watch, names, dockerBridge, openBridges, egress, peers, sealing } = ports;
    const { reconcileMs, waitsForManager, random } = ports;
    this.#parts = parts;
    this.#running = [link, tunnel, revived];

    // The kernel.
    const reconciler = (this.reconciler = new Reconciler({
      settings,
      underlay,
      openBridges,
      kernel,
      watch,
      names,
      dockerBridge,
      egress,
      peers,
      time,
      logger,
    }));
    const drift = this.#stopLater(
      new DriftCheck({ reconcileMs, reconciler, committed, mailbox, time, logger }),
    );

    // The managers.
    const reports = (this.#reports = this.#stopLater(
      new UseReports({ hostId, bootId, own, link, waiters, messenger, mailbox, time }),
    ));
    const status = (this.status = new HostStatus({
      hostId,
      bootId,
      netnsPrefix,
      current,
      reconciler,
      hostFaults: () => [
        ...parts.flatMap((part) => part.problems?.().filter(isFault) ?? []),
        ...[tunnel, ledger, reports].flatMap((source) => source.faults()),
      ],
    }));
    const pushes = (this.pushes = new PushGate({ committed, status, mailbox, time }));
    const heartbeats = (this.heartbeats = this.#stopLater(
      new HeartbeatLoop({
        registration: () => this.#registration(),
        heartbeat: () => this.#heartbeat(),
        needsLease: () => reconciler.guarded.length > 0,
        messenger,
        mailbox,
        time,
        logger,
      }),
    ));
    const earlier = { saved: loaded?.own ?? [], storage: files.runs };
    this.#runs = this.#stopLater(
      new LateRuns({ ...earlier, hostId, own, link, messenger, time, logger }),
    );
    const savedStart = (this.#savedStart = this.#stopLater(
      new SavedStart({
        loaded,
        saved,
        committed,
        waitsForManager,
        messenger,
        link,
        mailbox,
        time,
        logger,
      }),
    ));

    // The other hosts, and the containers.
    const exchange = (this.#exchange = this.#stopLater(
      new StatementExchange({
        hostId,
        current,
        own,
        heard,
        revived,
        link,
        heartbeats,
        peers,
        sealing,
        mailbox,
        time,
        logger,
      }),
    ));
    const endpoints = (this.endpoints = new HostEndpoints({
      hostId,
      committed,
      current,
      own,
      ledger,
      waiters,
      link,
      heartbeats,
      savedStart,
      status,
      reports,
      exchange,
      messenger,
      mailbox,
      random,
      time,
      logger,
    }));

    const workers = { parts, reconciler, drift, status, pushes, heartbeats, exchange, endpoints };
    this.#steps = this.#stopLater(new AgentSteps(state, workers));
    mailbox.open((event) => this.#handle(event));
  }

  /** Gives a manager a moment to answer, and then runs from the saved state. */
  start(): void {
    this.#savedStart.start();
  }

  /** Invariant (P1): a restored store also learns what the host may use from its saved state. */
  async reportEndpoints(page: PageRequest): Promise<ReturnType<HostState['ledger']['report']>> {
    const { hostId, own, ledger } = this.state;
    await this.#savedStart.now();
    const stopped = own.idle.map((use) => stoppedItem(use, hostId, own.stored(keyOf(use))));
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
    for (const running of this.#running.toReversed()) running.stop();
  }

  #stopLater<Running extends { stop(): void }>(running: Running): Running {
    this.#running.push(running);
    return running;
  }

  #registration(): Registration {
    const { hostId: id, bootId, settings } = this.state;
    const ofParts = this.#parts.map((part) => part.registration?.());
    return Object.assign({ id, bootId, vtep: settings.vtep }, ...ofParts) as Registration;
  }

  #heartbeat(): Heartbeat {
    const ofParts = this.#parts.map((part) => part.heartbeat?.());
    const whole = Object.assign(this.status.heartbeat, ...ofParts) as Heartbeat;
    const { opinions, reachability = [] } = whole;
    return { ...whole, ...limitReports(this.state.hostId, { opinions, reachability }) };
  }

  #handle(event: AgentEvent): void {
    const { mailbox, saved, link, own, waiters } = this.state;
    for (const part of this.#parts) part.event?.(event);
    switch (event.kind) {
      case 'push':
      case 'program':
      case 'checkDue':
      case 'kernelRead':
        return this.#steps.add(event);
      case 'hostsLost':
        this.reconciler.lostHosts = event.hosts;
        return mailbox.post({ kind: 'program', isWhole: true });
      case 'membersChanged':
        return this.heartbeats.expectNews();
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
        if (event.isAnswered && link.answered()) mailbox.post({ kind: 'managerReturned' });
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
      case 'connected':
      case 'managerReturned':
      case 'storeRestored':
      case 'managersListed':
      case 'enrolmentChanged':
      case 'handshakesRead':
      case 'repaired':
        // These concern only the parts.
        return;
    }
  }

  #connect(gossip?: readonly string[]): void {
    this.endpoints.cluster.connect();
    this.state.mailbox.post({ kind: 'connected', gossip });
  }

  #removeNetworks(refusal: SkeinError): void {
    // The runtimes' calls then fail with the reason, instead of a timeout.
    this.#connect([]);
    this.pushes.withdraw(refusal).catch((thrown: unknown) => {
      const facts = { fault: String(thrown) };
      this.state.logger.failed('remove the networks of this host', facts, 'error');
    });
  }
}
