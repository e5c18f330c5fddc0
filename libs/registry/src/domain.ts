// Composition root of the registry's domain. The store, agents, ipam and the clock are passed in, so that the service and the simulation
// run the same code.

import { keys, type ParsedRequestOf, type reportStartContract } from '@skein/contracts';
import type { Logger, Messenger, RequestContext } from '@skein/messaging';
import type { Store } from '@skein/store-client';
import type { Time } from '@skein/basics';
import { ClusterTests } from './cluster-test/cluster-tests';
import { CommandFence } from './command-fence';
import { DeviceViews } from './devices/device-views';
import { DeviceCatalog } from './devices/device-catalog';
import { ExpiredDevices } from './devices/expired-devices';
import { AddressRelease } from './endpoints/address-release';
import { Allowances } from './endpoints/allowances';
import { Attachments } from './endpoints/attachments';
import { Detachments } from './endpoints/detachments';
import { OwnEndpoints } from './endpoints/own-endpoints';
import { ReportedRuns } from './endpoints/reported-runs';
import { ReportedUses } from './endpoints/reported-uses';
import { releasingKept } from './hosts/kept-endpoints';
import { LastHolder } from './endpoints/last-holder';
import { NameHandover } from './endpoints/name-handover';
import { ConnectionAttempts } from './explain/connection-attempts';
import { Explainer } from './explain/explainer';
import { Feeds } from './feeds/feeds';
import type { Program } from './feeds/agent-programs';
import { ForwardOpener } from './forwards/forward-opener';
import { commitEvent } from './commit-event';
import { Enrolments } from './hosts/enrolments';
import { DownSightings } from './hosts/down-sightings';
import { FenceReclaim } from './hosts/fence-reclaim';
import { HeartbeatPace, type HeartbeatPaceOptions } from './hosts/heartbeat-pace';
import { defaultHostLeaseMs } from './hosts/host-lease';
import { HostSites, type HostSitesOptions } from './hosts/host-sites';
import { HostRegistry, type Admit, type HostRegistryOptions } from './hosts/host-registry';
import { HostRemoval, type HostRemovalOptions } from './hosts/host-removal';
import { HostRelease } from './hosts/host-release';
import { LivenessLoop } from './hosts/liveness-loop';
import { PublicHosts } from './tunnel/public-hosts';
import { isEncryptionRefused } from './hosts/public-paths';
import { Roster } from './hosts/roster';
import { UnregisteredHosts } from './hosts/unregistered-hosts';
import type { SendCommand } from './network-commands';
import { DeclaredNetworks, type DeclaredNetworksOptions } from './networks/declared-networks';
import { NetworkSettings } from './networks/network-settings';
import { NetworkUpdates } from './networks/network-updates';
import { Placements } from './placement/placements';
import { ServiceMoves } from './placement/service-moves';
import { PolicyService } from './policy/policies';
import type { Fence, IdGenerator } from './ports';
import { DnsRecords } from './records/dns-records';
import { PortLabels } from './services/port-labels';
import { PortRecords } from './services/port-records';
import { PortRefusals } from './services/port-refusals';
import { PublishedPorts } from './services/published-ports';
import { withServiceFacts } from './services/service-facts';
import { ServiceDurations } from './services/service-durations';
import { RestoreMerge } from './restore/restore-merge';
import { ServiceCatalog } from './services/service-catalog';
import { defaultKeepMs, ServiceUpkeep } from './services/service-upkeep';
import type { HostEntry } from './state/entries';
import type { FreshView } from './state/fresh-view';
import { Enforcement } from './policy/enforcement';
import { FlowQuery } from './policy/flow-query';
import { EncryptionStages } from './tunnel/encryption-stages';
import { HostKeys } from './tunnel/host-keys';
import { defaultMaxKeyAgeMs, KeyRotation } from './tunnel/key-rotation';
import { Handshakes } from './tunnel/tunnel-status';
import { hostBackends } from './views/host-backends';
import { Queries } from './views/queries';
import { ReachabilityMatrix } from './views/reachability-matrix';
import { TrafficQuery } from './views/traffic-query';
import { UntrustedHosts } from './hosts/untrusted-hosts';
import { SpareStocks } from './spares/spare-stocks';
import { WaysOut } from './policy/ways-out';

export interface DomainOptions {
  readonly config: {
    readonly holdDownMs: number;
    readonly hostLeaseMs?: number;
    /** How long an implied service keeps its addresses without backends. */
    readonly serviceKeepMs?: number;
    readonly tunnelKeyMaxAgeMs?: number;
  };
  readonly messenger: Pick<Messenger, 'request'>;
  readonly logger: Logger;
  readonly store: Store;
  readonly view: FreshView;
  readonly send: SendCommand;
  readonly program: Program;
  /** Default: feeds that send the shares with `program`. */
  readonly feeds?: Feeds;
  readonly time: Time;
  readonly ids: IdGenerator;
  readonly managers?: HostRemovalOptions['managers'] &
    HeartbeatPaceOptions['managers'] &
    HostRegistryOptions['managers'] &
    HostSitesOptions['managers'];
  readonly admit?: Admit | undefined;
  readonly demandDeclares?: DeclaredNetworksOptions['demandDeclares'];
  /** Whether this process is certainly the active registry now. Default: always. */
  readonly isActive?: (() => boolean) | undefined;
  /** Ends the activation, whose key is gone. */
  readonly onReplaced?: ((reason: string) => void) | undefined;
}

export type Domain = ReturnType<typeof domainOf>;

export function domainOf(options: DomainOptions, fence: Fence) {
  const { config, messenger, logger, store, view, program, time, ids } = options;
  const commands = new CommandFence({
    send: withServiceFacts(options.send, view),
    fence,
    store,
    time,
    logger,
  });
  const expired: ExpiredDevices = new ExpiredDevices({
    view,
    detach: (request, context) => detachments.delete(request, context),
    time,
  });
  const send = releasingKept(commands.send, { view, messenger, expired });
  const spares = new SpareStocks({
    view,
    store,
    send: commands.send,
    messenger,
    ids,
    fence,
    time,
    logger,
  });
  const roster = new Roster(time.monotonicMs());
  const feeds = options.feeds ?? new Feeds({ view, program, time, logger });
  const { hostLeaseMs: leaseMs = defaultHostLeaseMs } = config;
  const isActive = options.isActive ?? (() => true);
  const release = new HostRelease({ view, send, time });
  const sightings = new DownSightings();
  const enrolments = new Enrolments({ view });
  const { managers } = options;
  const pace = new HeartbeatPace({ view, roster, feeds, enrolments, managers, messenger, time });
  const untrusted = new UntrustedHosts({ view, feeds, send, time, logger });
  const registry = new HostRegistry({
    untrusted,
    pace,
    store,
    view,
    feeds,
    roster,
    release,
    sightings,
    time,
    fence,
    leaseMs,
    isActive,
    managers,
    admit: options.admit,
  });
  const fencing = new FenceReclaim({
    view,
    release,
    sightings,
    leaseMs,
    isActive,
    time,
    logger,
  });
  const silentInMs = (host: HostEntry): number | null => fencing.silentInMs(host);
  const lastHolder = new LastHolder({ view, feeds, silentInMs });
  const addressRelease = new AddressRelease({ view, send, lastHolder, time, logger });
  const handshakes = new Handshakes({ view, feeds, messenger, time });
  const stages = new EncryptionStages({ store, view, feeds, handshakes, fence, time, logger });
  const hostKeys = new HostKeys({ store, view, time, fence });
  const { tunnelKeyMaxAgeMs: maxKeyAgeMs = defaultMaxKeyAgeMs } = config;
  const unregistered = new UnregisteredHosts({ store, view, fence, time, logger });
  const removal = new HostRemoval({
    unregistered,
    managers,
    store,
    view,
    registry,
    roster,
    release,
    fencing,
    time,
    fence,
  });
  const placements = new Placements({ view, commands });
  const moves = new ServiceMoves({ view, feeds, placements, send: commands.send, time, logger });
  const restore = new RestoreMerge({
    moves,
    removal,
    hostKeys,
    stages,
    onReplaced: options.onReplaced,
    store,
    view,
    messenger,
    send: commands.send,
    fence,
    time,
    logger,
  });
  const attachments = new Attachments({ store, view, handshakes, send, time, ids, restore });
  const allowances = new Allowances({ view, attachments, send, time, restore });
  const declaredNetworks = new DeclaredNetworks({
    onList: () => spares.wake(),
    view,
    store,
    messenger,
    fence,
    time,
    logger,
    demandDeclares: options.demandDeclares,
  });
  const ownEndpoints = new OwnEndpoints({
    view,
    placements,
    attachments,
    release: addressRelease,
    send,
    time,
  });
  const uses = new ReportedUses({ view, ownEndpoints, placements, restore, send, time });
  const records = new PortRecords({ store, view, time, fence });
  const refusals = new PortRefusals({ store, fence, time });
  const portLabels = new PortLabels({ view, records, refusals, time, logger });
  const ports = new PublishedPorts({
    view,
    feeds,
    handshakes,
    records,
    labels: portLabels,
    restore,
  });
  const { serviceKeepMs: keepMs = defaultKeepMs } = config;
  const waysOut = new WaysOut({ view, messenger });
  const flows = new FlowQuery({ view, messenger });
  const durations = new ServiceDurations(time);
  const services = new ServiceCatalog({ ports, durations, store, view, time, send, keepMs });
  const enforcement = new Enforcement({ feeds, messenger, time });
  const policies = new PolicyService({ store, view, enforcement, flows, time, fence, restore });
  const deviceViews = new DeviceViews({ view, messenger, time });
  const explainer = new Explainer({
    store,
    view,
    feeds,
    services,
    waysOut,
    deviceViews,
    messenger,
  });
  const detachments = new Detachments({
    view,
    feeds,
    commands,
    release: addressRelease,
    time,
    silentInMs,
  });
  return {
    view,
    feeds,
    roster,
    registry,
    pace,
    fencing,
    removal,
    unregistered,
    attachments,
    allowances,
    detachments,
    deviceViews,
    devices: new DeviceCatalog({
      store,
      view,
      feeds,
      views: deviceViews,
      expired,
      attachments,
      detachments,
      restore,
      send,
      messenger,
      ids,
      time,
    }),
    dnsRecords: new DnsRecords({ store, view, feeds, fence, time }),
    enrolments,
    publicHosts: new PublicHosts({ store, view, registry, messenger, time, logger }),
    sites: new HostSites({ registry, managers, view, time }),
    declaredNetworks,
    networkSettings: new NetworkSettings({ store, view, feeds }),
    networkUpdates: new NetworkUpdates({ view, feeds, enforcement, stages, spares, messenger }),
    stages,
    hostKeys,
    keyRotation: new KeyRotation({
      view,
      feeds,
      keys: hostKeys,
      messenger,
      maxKeyAgeMs,
      time,
      logger,
    }),
    isEncryptionRefused: () => isEncryptionRefused(store),
    ownEndpoints,
    uses,
    runs: new ReportedRuns({ store, fence }),
    nameHandover: new NameHandover({ view, ownEndpoints, time, logger }),
    matrix: new ReachabilityMatrix(view, roster),
    flows,
    waysOut,
    hostBackends: (host: string, context: RequestContext) =>
      hostBackends({ view, feeds, messenger }, host, context),
    forwards: new ForwardOpener({ view, store, messenger, fence }),
    /** Records that an agent has started a container by itself. */
    recordStart: (start: ParsedRequestOf<typeof reportStartContract>, context: RequestContext) =>
      commitEvent({ store, fence }, keys.lastStart, start, context),
    traffic: new TrafficQuery({ view, messenger, time }),
    queries: new Queries({ view, allowances, roster, feeds, time, leaseMs, registry, restore }),
    services,
    moves,
    ports,
    portLabels,
    policies,
    clusterTests: new ClusterTests({
      view,
      messenger,
      attachments,
      policies,
      ports,
      send,
      isActive,
      ids,
      time,
      logger,
    }),
    serviceUpkeep: new ServiceUpkeep({ view, durations, send, keepMs, time, logger }),
    explainer,
    attempts: new ConnectionAttempts({ view, store, fence, explainer, messenger }),
    liveness: new LivenessLoop({
      view,
      roster,
      registry,
      time,
      logger,
      holdDownMs: config.holdDownMs,
    }),
    addressRelease,
    spares,
    untrusted,
    commands,
    restore,
  };
}

/** Starts the periodic tasks of the active replica. Returns a function that stops them. */
export function startDomain(domain: Domain): () => void {
  const { feeds, flows, commands } = domain;
  const tasks = [
    domain.restore,
    domain.pace,
    domain.liveness,
    domain.fencing,
    domain.addressRelease,
    domain.spares,
    domain.untrusted,
    domain.nameHandover,
    domain.allowances,
    domain.portLabels,
    domain.serviceUpkeep,
    domain.moves,
    domain.declaredNetworks,
    domain.stages,
    domain.publicHosts,
    domain.keyRotation,
    domain.clusterTests,
    domain.unregistered,
  ];
  // The tasks use the feeds, so the feeds start first and stop last.
  feeds.start();
  const stopFlows = flows.start();
  for (const task of tasks) task.start();
  return () => {
    for (const task of tasks) task.stop();
    stopFlows();
    commands.stop();
    feeds.stop();
  };
}
