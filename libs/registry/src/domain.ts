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
import { HostSites } from './hosts/host-sites';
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

export interface DomainParts {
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
    HostRegistryOptions['managers'];
  readonly admit?: Admit | undefined;
  readonly demandDeclares?: DeclaredNetworksOptions['demandDeclares'];
  /** Whether this process is certainly the active registry now. Default: always. */
  readonly isActive?: (() => boolean) | undefined;
  /** Ends the activation, whose key is gone. */
  readonly onReplaced?: ((reason: string) => void) | undefined;
}

export type Domain = ReturnType<typeof domainOf>;

export function domainOf(parts: DomainParts, fence: Fence) {
  const { config, messenger, logger, store, view, program, time, ids, managers } = parts;
  const { hostLeaseMs: leaseMs = defaultHostLeaseMs } = config;
  const isActive = parts.isActive ?? (() => true);
  const roster = new Roster(time.monotonicMs());
  const feeds = parts.feeds ?? new Feeds({ view, program, time, logger });
  const base = { store, view, fence, feeds, roster, messenger, time, ids, logger, isActive };
  const commands = new CommandFence({ ...base, send: withServiceFacts(parts.send, view) });
  const expired: ExpiredDevices = new ExpiredDevices({
    ...base,
    detach: (request, context) => detachments.delete(request, context),
  });
  const send = releasingKept(commands.send, { view, messenger, expired });
  /** Each part takes what it needs from these. */
  const common = { ...base, send, leaseMs };
  const spares = new SpareStocks({ ...common, send: commands.send });
  const release = new HostRelease(common);
  const sightings = new DownSightings();
  const enrolments = new Enrolments(common);
  const pace = new HeartbeatPace({ ...common, enrolments, managers });
  const untrusted = new UntrustedHosts(common);
  const registry = new HostRegistry({
    ...common,
    untrusted,
    pace,
    release,
    sightings,
    managers,
    admit: parts.admit,
  });
  const fencing = new FenceReclaim({ ...common, release, sightings });
  const silentInMs = (host: HostEntry): number | null => fencing.silentInMs(host);
  const lastHolder = new LastHolder({ ...common, silentInMs });
  const addressRelease = new AddressRelease({ ...common, lastHolder });
  const handshakes = new Handshakes(common);
  const stages = new EncryptionStages({ ...common, handshakes });
  const hostKeys = new HostKeys(common);
  const { tunnelKeyMaxAgeMs: maxKeyAgeMs = defaultMaxKeyAgeMs } = config;
  const unregistered = new UnregisteredHosts(common);
  const removal = new HostRemoval({
    ...common,
    unregistered,
    managers,
    registry,
    release,
    fencing,
  });
  const restore = new RestoreMerge({
    ...common,
    removal,
    hostKeys,
    stages,
    onReplaced: parts.onReplaced,
    send: commands.send,
  });
  const attachments = new Attachments({ ...common, handshakes, restore });
  const allowances = new Allowances({ ...common, attachments, restore });
  const declaredNetworks = new DeclaredNetworks({
    ...common,
    onList: () => spares.wake(),
    demandDeclares: parts.demandDeclares,
  });
  const ownEndpoints = new OwnEndpoints({ ...common, attachments, release: addressRelease });
  const uses = new ReportedUses({ ...common, ownEndpoints, restore });
  const records = new PortRecords(common);
  const refusals = new PortRefusals(common);
  const portLabels = new PortLabels({ ...common, records, refusals });
  const ports = new PublishedPorts({ ...common, handshakes, records, labels: portLabels, restore });
  const { serviceKeepMs: keepMs = defaultKeepMs } = config;
  const waysOut = new WaysOut(common);
  const flows = new FlowQuery(common);
  const durations = new ServiceDurations(time);
  const services = new ServiceCatalog({ ...common, ports, durations, keepMs });
  const enforcement = new Enforcement(common);
  const policies = new PolicyService({ ...common, enforcement, flows, restore });
  const deviceViews = new DeviceViews(common);
  const explainer = new Explainer({ ...common, services, waysOut, deviceViews });
  const detachments = new Detachments({ ...common, commands, release: addressRelease, silentInMs });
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
      ...common,
      views: deviceViews,
      expired,
      attachments,
      detachments,
      restore,
    }),
    dnsRecords: new DnsRecords(common),
    enrolments,
    publicHosts: new PublicHosts({ ...common, registry }),
    sites: new HostSites({ ...common, registry }),
    declaredNetworks,
    networkSettings: new NetworkSettings(common),
    networkUpdates: new NetworkUpdates({ ...common, enforcement, stages, spares }),
    stages,
    hostKeys,
    keyRotation: new KeyRotation({ ...common, keys: hostKeys, maxKeyAgeMs }),
    isEncryptionRefused: () => isEncryptionRefused(store),
    ownEndpoints,
    uses,
    runs: new ReportedRuns(common),
    nameHandover: new NameHandover({ ...common, ownEndpoints }),
    matrix: new ReachabilityMatrix(view, roster),
    flows,
    waysOut,
    hostBackends: (host: string, context: RequestContext) => hostBackends(common, host, context),
    forwards: new ForwardOpener(common),
    /** Records that an agent has started a container by itself. */
    recordStart: (start: ParsedRequestOf<typeof reportStartContract>, context: RequestContext) =>
      commitEvent({ store, fence }, keys.lastStart, start, context),
    traffic: new TrafficQuery(common),
    queries: new Queries({ ...common, allowances, registry, restore }),
    services,
    ports,
    portLabels,
    policies,
    clusterTests: new ClusterTests({ ...common, attachments, policies, ports }),
    serviceUpkeep: new ServiceUpkeep({ ...common, durations, keepMs }),
    explainer,
    attempts: new ConnectionAttempts({ ...common, explainer }),
    liveness: new LivenessLoop({ ...common, registry, holdDownMs: config.holdDownMs }),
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
