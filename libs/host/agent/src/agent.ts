// Puts a host's agent together. The service and the simulation both call this, and differ only in the ports. The agent needs no manager to
// start, and none to go on (P12).
//
// A share comes from a push of the registry or from the saved state. Then, in this order:
//
// 1. `saved` writes it to the disk.
// 2. `own` and `heard` correct it with the newer uses of this host and of the others.
// 3. `endpoints` answers the runtime that waits for an address, and the followers are told with `taken`.
// 4. The ledgers and the followers get it with `share`.
// 5. `tunnel` plans for its peers, and `reconciler` programs the kernel and the names.
// 6. The guards of fenced networks are opened, and the followers are told with `programmed`.
// 7. `exchange` tells the other hosts if no manager does. Only now is the push confirmed.

import type { Time } from '@skein/basics';
import type { AgentFault, Run, SkeinError } from '@skein/contracts';
import type { KernelLimits, OverlaySettings } from '@skein/dataplane';
import type { Kernel } from '@skein/kernel';
import type { Logger, Messenger } from '@skein/messaging';
import { hashText, hashToHex, isOfRuntime } from '@skein/share';
import { CurrentShare } from './share/current-share';
import type { Repair } from './kernel/repairs';
import { HeartbeatLoop, type HeartbeatLoopOptions } from './managers/heartbeat-loop';
import { heldOnHost } from './containers/held-on-host';
import { LateRuns } from './managers/late-runs';
import { ManagerLink } from './managers/manager-link';
import { EndpointLedger, type LedgerStorage } from './share/endpoint-ledger';
import { LeaseGuard } from './kernel/lease-guard';
import { HostEndpoints } from './containers/host-endpoints';
import { stoppedItem } from './share/own-endpoint';
import { OwnUses } from './share/own-uses';
import { UseReports } from './managers/use-reports';
import { HeardUses } from './share/heard-uses';
import { StatementExchange, type PeerLink, type Sealing } from './peers/statement-exchange';
import type { BridgeGuardSource, ChangeWatch, Names } from './ports';
import { Programmer } from './programmer';
import { Reconciler } from './kernel/reconciler';
import { withRegistryProtocol } from './older/registry-protocol';
import { SavedStart, savedUses } from './saved/saved-start';
import { SavedState, type StateFile } from './saved/saved-state';
import { RevivedHosts } from './share/revived-hosts';
import { ServiceLedger, type ServiceStorage } from './share/service-ledger';
import { ShareIntake, type ShareChanges } from './share/share-intake';
import { Tunnel, type TunnelStorage } from './tunnel/tunnel';

/** A part of the host outside this library. `changes` is null if not only endpoints, services and rules have changed. */
export interface Follower {
  /** The host has a share, or the registry has answered. `gossip` has the addresses of other hosts if the registry has named them. */
  connect?(gossip?: readonly string[]): void;
  taken?(changes: ShareChanges | null): void;
  share?(changes: ShareChanges | null): void;
  /** Awaited before a change of this host's own endpoints is confirmed. */
  programmed?(): Promise<unknown> | undefined;
  /** The registry answers again after an outage. */
  resume?(): void;
  /** The store was restored, and may lack what this host has sent. */
  restored?(): void;
  faults?(): readonly AgentFault[];
}

type Registration = ReturnType<HeartbeatLoopOptions['registration']>;
type Heartbeat = ReturnType<HeartbeatLoopOptions['heartbeat']>;

export interface AgentPorts extends Pick<
  HeartbeatLoopOptions,
  'onDismissed' | 'onEnrolment' | 'onManagers'
> {
  readonly bootId: string;
  readonly settings: OverlaySettings;
  readonly reconcileMs: number;
  readonly tunnelPort: number;
  /** After a boot, the host starts nothing until a manager answers. */
  readonly waitsForManager: boolean;
  /** Rejects with `unavailable` while NATS is not connected. */
  readonly messenger: Pick<Messenger, 'request' | 'connected'>;
  readonly kernel: Kernel;
  readonly watch: ChangeWatch;
  readonly names: Names;
  readonly dockerBridge?: BridgeGuardSource;
  readonly peers: PeerLink;
  readonly sealing: Sealing;
  readonly gsoMaxBytes: () => number | undefined;
  readonly openBridges?: () => readonly string[];
  readonly kernelLimits?: () => KernelLimits;
  readonly tunnelMtu: () => number;
  /** If a file is absent, its content is lost when the agent ends. */
  readonly files: {
    readonly tunnel: TunnelStorage;
    readonly state?: StateFile | undefined;
    readonly endpoints?: LedgerStorage | undefined;
    readonly services?: ServiceStorage | undefined;
    readonly runs?: LedgerStorage<Run> | undefined;
  };
  readonly hasSandbox: (netns: string) => boolean;
  readonly registration: () => Omit<Registration, 'id' | 'bootId' | 'vtep'>;
  readonly onRegistered?: HeartbeatLoopOptions['onRegistered'];
  readonly heartbeat: () => Omit<
    Heartbeat,
    'host' | 'bootId' | 'programmed' | 'digest' | 'repairs'
  >;
  readonly followers: readonly Follower[];
  readonly onRepair: (repair: Repair) => void;
  readonly onHandshakes?: (() => void) | undefined;
  /** Returns a number in [0, 1). Default: `Math.random`. */
  readonly random?: (() => number) | undefined;
  readonly time: Time;
  readonly logger: Logger;
}

export type Agent = ReturnType<typeof assembleAgent>;

/** Uses only the file ports. Nothing else runs before `start` is called. */
export function assembleAgent(ports: AgentPorts) {
  const { bootId, settings, kernel, files, followers, time, logger } = ports;
  const messenger = withRegistryProtocol(ports.messenger);
  const { self: hostId, netnsPrefix } = settings;
  const common = { hostId, bootId, messenger, kernel, time, logger };

  // The share, and what corrects it.
  const committed = new ShareIntake((share) => tunnel.guard(share));
  const saved: SavedState = new SavedState({
    ...common,
    file: files.state,
    current: () => ({
      share: committed.received,
      own: own.records,
      heard: heard.all,
      aloneSince: link.aloneSince,
    }),
  });
  const ledger: EndpointLedger = new EndpointLedger({
    hostId,
    isOfRuntime,
    hasSandbox: ports.hasSandbox,
    storage: files.endpoints,
    share: () => current.share,
    stopped: () => own.idle.map((use) => stoppedItem(use, hostId)),
    onRestored: () => {
      for (const follower of followers) follower.restored?.();
    },
  });
  const program = (): void => void programmer.refresh();
  const own: OwnUses = new OwnUses({
    hostId,
    committed,
    program,
    writer: hashToHex(hashText(`${bootId} ${time.wallMs()} ${time.monotonicMs()}`)).slice(0, 8),
    saved: savedUses(saved.loaded, ledger.programmedIds),
    hasRebooted: saved.loaded?.hasRebooted === true,
    isOnItsWay: (key) => !reports.isOverdue(key),
    save: (key, use) => saved.note({ key, own: use }),
    onStep: (key, isReportDue) => {
      reports.stepped(key, isReportDue);
      runs.stepped(key);
    },
  });
  const heard: HeardUses = new HeardUses({
    committed,
    saved: saved.loaded?.heard ?? [],
    save: (key, use) => saved.note({ key, heard: use }),
  });
  const revived = new RevivedHosts(committed, time, program);
  const current = new CurrentShare(committed, [saved, own, heard, revived]);

  // The kernel.
  const reconciler: Reconciler = new Reconciler({
    ...common,
    settings,
    watch: ports.watch,
    names: ports.names,
    dockerBridge: ports.dockerBridge,
    gsoMaxBytes: ports.gsoMaxBytes,
    openBridges: ports.openBridges,
    kernelLimits: ports.kernelLimits,
    renewGuards: () => guard.reopen(),
  });
  const guard = new LeaseGuard({ ...common, guarded: () => reconciler.guarded });
  const tunnel: Tunnel = new Tunnel({
    ...common,
    netnsPrefix,
    port: ports.tunnelPort,
    storage: files.tunnel,
    mtu: ports.tunnelMtu,
    hasOutdatedRows: () => reconciler.hasOutdatedRows,
    onPlan: () => programmer.replan(),
    onHandshakes: ports.onHandshakes,
  });
  const services = new ServiceLedger(files.services, () => current.share);
  const programmer: Programmer = new Programmer({
    ...common,
    reconcileMs: ports.reconcileMs,
    current,
    saved,
    reconciler,
    tunnel,
    admits: (share) => own.admits(share),
    onTaken: (changes) => {
      link.update();
      reports.waiters.check();
      for (const follower of followers) follower.taken?.(changes);
      return endpoints.attaches.shareChanged();
    },
    onShare: (changes, isPushed) => {
      ledger.follow(changes?.endpoints ?? null, isPushed);
      services.follow(changes?.services ?? null);
      for (const follower of followers) follower.share?.(changes);
    },
    onProgrammed: async () => {
      await heartbeats.programmed();
      await guard.refresh();
      await Promise.all(followers.map(async (follower) => follower.programmed?.()));
    },
    onDone: () => exchange.programmed(),
    onRepair: ports.onRepair,
    onGuardRepaired: () => guard.reopen(),
    hostFaults: () => [
      ...followers.flatMap((follower) => follower.faults?.() ?? []),
      ...tunnel.faults,
      ...ledger.faults(),
      ...reports.faults,
    ],
  });

  // The managers.
  const heartbeats: HeartbeatLoop = new HeartbeatLoop({
    ...common,
    registration: () => ({ id: hostId, bootId, vtep: settings.vtep, ...ports.registration() }),
    heartbeat: () => ({
      host: hostId,
      bootId,
      programmed: programmer.programmed.revision,
      digest: programmer.programmed.digest,
      repairs: programmer.repairs,
      ...programmer.listedFaults,
      ...ports.heartbeat(),
    }),
    onRegistered: (reply) => {
      const { peers, minRevision } = reply;
      ports.onRegistered?.(reply);
      programmer.registered(minRevision);
      connect(peers.map(({ gossip }) => gossip));
    },
    onAnswer: () => {
      if (link.answered()) for (const follower of followers) follower.resume?.();
    },
    onTurn: () => link.update(),
    onDismissed: (refusal) => {
      ports.onDismissed?.(refusal);
      withdraw(refusal);
    },
    onTooOld: (refusal) => programmer.refusePushes(refusal),
    onEnrolment: ports.onEnrolment,
    onManagers: ports.onManagers,
    needsLease: () => reconciler.guarded.length > 0,
    onLease: (sentAt, leaseMs) => void guard.granted(sentAt, leaseMs),
  });
  const link: ManagerLink = new ManagerLink({
    time,
    aloneSince: saved.loaded?.aloneSince,
    isAnswered: () => ports.messenger.connected && heartbeats.isAnswered && committed.revision > 0,
    ask: () => void heartbeats.endRest(),
    onChange: () => {
      saved.note({ aloneSince: link.aloneSince ?? null });
      reports.waiters.check();
      runs.check();
      if (own.aheadKeys.size > 0) program();
      else exchange.changed();
    },
  });
  const reports: UseReports = new UseReports({
    ...common,
    own,
    link,
    revision: () => committed.revision,
    onOverdue: () => {
      runs.check();
      program();
    },
  });
  const runs: LateRuns = new LateRuns({
    ...common,
    own,
    link,
    saved: saved.loaded?.own ?? [],
    storage: files.runs,
    isOverdue: (key) => reports.isOverdue(key),
  });

  // The other hosts, and the container runtimes.
  const exchange: StatementExchange = new StatementExchange({
    ...common,
    current,
    own,
    heard,
    revived,
    link,
    peers: ports.peers,
    sealing: ports.sealing,
    isOverdue: (key) => reports.isOverdue(key),
    isHeldBack: () => heartbeats.isHeldBack,
    program: () => programmer.refresh(),
  });
  const endpoints: HostEndpoints = new HostEndpoints({
    ...common,
    programmer,
    link,
    own,
    reports,
    exchange,
    isShareKnown: () => committed.isKnown,
    isShareSaved: () => committed.isKnown && committed.revision === 0,
    isDrained: () => heartbeats.isDrained,
    savedStartMs: () => savedStart.withinMs,
    random: ports.random,
    onDetach: (id) => ledger.release(id),
  });
  const savedStart: SavedStart = new SavedStart({
    time,
    logger,
    saved,
    committed,
    waitsForManager: ports.waitsForManager,
    programmedIds: ledger.programmedIds,
    isConnected: () => ports.messenger.connected,
    run: async () => {
      link.goAlone();
      await programmer.refresh();
      connect();
    },
  });

  function connect(gossip?: readonly string[]): void {
    endpoints.cluster.connect();
    for (const follower of followers) follower.connect?.(gossip);
  }

  function withdraw(refusal: SkeinError): void {
    // Lets the runtimes' calls fail with the reason, instead of a timeout.
    connect([]);
    programmer.withdraw(refusal).catch((thrown: unknown) => {
      logger.error({ fault: String(thrown) }, 'failed to remove the networks of this host');
    });
  }

  return {
    current,
    programmer,
    reconciler,
    tunnel,
    heartbeats,
    link,
    exchange,
    endpoints,
    services,
    held: () => heldOnHost(hostId, current.share, own.stopped),
    /** Gives a manager a moment to answer, and then runs from the saved state. The caller starts `heartbeats` when NATS is connected. */
    start: (): void => savedStart.start(),
    /** Reports this host's endpoints to a restored store. A host that will run from its saved state must report what it may use (P1). */
    reportEndpoints: async (page: Parameters<EndpointLedger['report']>[0]) => {
      await savedStart.now();
      return ledger.report(page);
    },
    /** The cluster does not know this host's key. What an earlier boot has saved must not run then, since the host may have been removed. */
    disown: (refusal: SkeinError): void => {
      heartbeats.noteTrouble(refusal);
      if (saved.loaded !== undefined && !saved.isConfirmed) withdraw(refusal);
    },
    /** The first step of a shutdown. Resolves when no new connection goes to this host's containers, or through this host. */
    withdrawHost: async (): Promise<void> => {
      endpoints.isHostStopping = true;
      await Promise.all([endpoints.withdraw(() => true), programmer.closePorts()]);
    },
    /** Leaves the kernel as it is, since the data plane outlives the agent (P4). */
    stop: (): void => {
      const parts = [savedStart, heartbeats, link, reports, exchange, revived, programmer, tunnel];
      for (const part of [...parts, runs]) part.stop();
    },
  };
}
