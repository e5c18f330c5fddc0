// The agent of one host: connects gossip, heartbeats, kernel, names and container runtimes, and starts and stops them in order.

import {
  Inject,
  Injectable,
  type OnApplicationBootstrap,
  type OnModuleDestroy,
} from '@nestjs/common';
import {
  EndpointLedger,
  FlowCollector,
  ServiceLedger,
  HeartbeatLoop,
  LeaseGuard,
  limitReports,
  Prober,
  Programmer,
  Reconciler,
  tryKernel,
  Tunnel,
  type Names,
  type Repair,
} from '@skein/agent';
import { kernelRepairedEvent, type SkeinError } from '@skein/contracts';
import { DiscoveryFeed, DiscoveryProcess } from '@skein/discovery';
import { Messenger, type Logger } from '@skein/messaging';
import { resolverPrefix } from '@skein/names';
import { hostNetns, tunnelNetns } from '@skein/kernel';
import { buildInfo, systemTime } from '@skein/machine';
import { CONFIG, LOGGER } from '@skein/service-boot';
import { tunnelMtuOf } from '@skein/share';
import { isNamespace } from '@skein/netlink';
import { NameFeed } from '@skein/resolver';
import { isOfRuntime, Runtimes } from '@skein/runtimes';
import { AgentReport } from './agent-report';
import { AnnouncingKernel } from './overlay/announcing-kernel';
import type { HostAgentConfig } from './host-agent.config';
import { endpointEntries, LedgerFile, serviceEntries } from './ledger-file';
import { ManagerFolder } from './managers/manager-folder';
import { ManagerFollower } from './managers/manager-follower';
import { Gossip } from './membership/gossip';
import { NetlinkWatch } from './netlink-watch';
import { hasIpv6, probeSockets } from './overlay/overlay-probes';
import { PublicAddress } from './tunnel/public-address';
import { Sites } from './tunnel/sites';
import { serveStatus } from './status-socket';
import { TunnelStart } from './tunnel/tunnel-start';
import { tunnelCheck, Underlay } from './underlay';
import { UnsavedFiles } from './unsaved-files';
import { HostServices } from './uplink/host-services';

@Injectable()
export class HostAgent implements OnApplicationBootstrap, OnModuleDestroy {
  readonly #config: HostAgentConfig;
  readonly #messenger: Messenger;
  readonly #logger: Logger;
  readonly #kernel: AnnouncingKernel;
  readonly #watch = new NetlinkWatch((netns) => this.#kernel.pathOf(netns));
  readonly #firewallWatch = new NetlinkWatch((netns) => netns);
  readonly #names: NameFeed;
  readonly #reconciler: Reconciler;
  readonly #programmer: Programmer;
  readonly #ledger: EndpointLedger;
  readonly serviceLedger: ServiceLedger;
  readonly flows: FlowCollector;
  readonly tunnel: Tunnel;
  readonly report: AgentReport;
  readonly #sites: Sites;
  readonly #gossip: Gossip;
  readonly #discovery: DiscoveryFeed | undefined;
  readonly #heartbeats: HeartbeatLoop;
  readonly #guard: LeaseGuard;
  readonly #prober: Prober;
  readonly #underlay: Underlay;
  readonly #publicAddress: PublicAddress;
  readonly #hostServices: HostServices;
  readonly #managers: ManagerFollower | undefined;
  #closeStatus: (() => void) | undefined;
  readonly #runtimes: Runtimes;

  constructor(
    @Inject(CONFIG) config: HostAgentConfig,
    @Inject(Messenger) messenger: Messenger,
    @Inject(LOGGER) logger: Logger,
    @Inject(Runtimes) runtimes: Runtimes,
    @Inject(NameFeed) names: NameFeed,
    @Inject(UnsavedFiles) unsaved: UnsavedFiles,
    @Inject(TunnelStart) private readonly tunnelStart: TunnelStart,
  ) {
    const { hostId, bootId, vtep, vxlanPort, netnsPrefix, netnsDir, identityDir } = config;
    this.#config = config;
    this.#messenger = messenger;
    this.#logger = logger;
    this.#runtimes = runtimes;
    const { privateKeyOf } = tunnelStart.folder;
    this.#kernel = new AnnouncingKernel({ netnsDir, netnsPrefix, privateKeyOf }, logger);
    this.#names = names;
    this.#prober = new Prober({
      self: hostId,
      netnsPrefix,
      pathTo: (host, network) => this.tunnel.report.to(host, network, systemTime.wallMs()),
      open: probeSockets((netns) => this.#kernel.pathOf(netns)),
      time: systemTime,
      logger,
    });
    const settings = { self: hostId, vtep, vxlanPort, netnsPrefix };
    this.#underlay = new Underlay({
      vtep,
      mtu: config.underlayMtu,
      mayTune: config.tuneUnderlay,
      tryKernel: () => tryKernel(this.#kernel, settings, logger),
      measuredMtu: () => this.#prober.measuredMtu,
      onChange: () => this.#heartbeats.renew(),
      logger,
    });
    this.#ledger = new EndpointLedger({
      hostId,
      isOfRuntime,
      hasSandbox: isNamespace,
      storage:
        identityDir === undefined
          ? undefined
          : new LedgerFile(endpointEntries, identityDir, bootId, unsaved),
      share: () => this.#programmer.share,
      onRestored: () => runtimes.sendAgain(),
    });
    this.serviceLedger = new ServiceLedger(
      identityDir === undefined
        ? undefined
        : new LedgerFile(serviceEntries, identityDir, bootId, unsaved),
      () => this.#programmer.share,
    );
    this.#hostServices = new HostServices({
      hostId,
      netnsPrefix,
      mayChangeIptables: config.iptables,
      hasFirewallChanged: () => this.#firewallWatch.changed(new Set([hostNetns])).length > 0,
      services: () => this.#programmer.share.services,
      time: systemTime,
      logger,
    });
    this.flows = new FlowCollector({
      hostId,
      netnsPrefix,
      kernel: this.#kernel,
      time: systemTime,
      logger,
      share: () => this.#programmer.share,
    });
    this.tunnel = new Tunnel({
      hostId,
      netnsPrefix,
      messenger,
      kernel: this.#kernel,
      time: systemTime,
      logger,
      port: config.tunnelPort,
      mtu: () => tunnelMtuOf({ vtep, underlayMtu: this.#underlay.mtu }),
      storage: tunnelStart.folder,
      onFirstShare: () => tunnelStart.end(),
      hasOutdatedRows: () => this.#reconciler.hasOutdatedRows,
      onPlan: () => this.#programmer.replan(),
      onHandshakes: () => void this.#sites.follow(),
    });
    this.#sites = new Sites({
      tunnel: this.tunnel,
      gossipPort: config.gossipPort,
      time: systemTime,
      logger,
      netns: this.#kernel.pathOf(tunnelNetns(netnsPrefix)),
      onReached: (addresses) => this.#gossip.rejoin(addresses),
    });
    const tunnelFaults = tunnelCheck(vtep);
    this.#reconciler = new Reconciler({
      settings: { ...settings, hasProbes: hasIpv6(), anycast: [resolverPrefix] },
      gsoMaxBytes: () => this.#underlay.gsoMaxBytes,
      kernel: this.#kernel,
      watch: this.#watch,
      names: this.#followers(),
      renewGuards: () => this.#guard.reopen(),
      time: systemTime,
      logger,
    });
    this.#programmer = new Programmer({
      hostId,
      bootId,
      reconcileMs: config.reconcileMs,
      time: systemTime,
      reconciler: this.#reconciler,
      tunnel: this.tunnel,
      onRepair: (repair) => this.#reportRepair(repair),
      onTaken: (changes) => this.#runtimes.shareChanged(changes),
      onProgrammed: async () => {
        await this.#heartbeats.programmed();
        await this.#guard.refresh();
        await Promise.all([this.#hostServices.programmed(), this.#discovery?.started()]);
      },
      onShare: (changes) => {
        this.#ledger.follow(changes?.endpoints ?? null);
        this.serviceLedger.follow(changes?.services ?? null);
        this.flows.follow(changes);
        this.#discovery?.follow(changes?.endpoints ?? null);
      },
      hostFaults: () => [
        ...tunnelFaults(),
        ...this.tunnel.faults,
        ...unsaved.faults,
        ...this.#hostServices.faults,
        ...this.#ledger.faults(),
      ],
      onGuardMended: () => this.#guard.reopen(),
      logger,
    });
    this.#guard = new LeaseGuard({
      guarded: () => this.#reconciler.guarded,
      kernel: this.#kernel,
      time: systemTime,
      logger,
    });
    this.#gossip = new Gossip({
      hostId,
      bootId,
      vtep,
      port: config.gossipPort,
      preset: config.gossipPreset,
      keys: config.gossipKeys,
      keysFile: config.gossipKeysFile,
      detour: this.#sites.sockets,
      share: () => this.#programmer.share,
      isListed: (host) => this.#discovery?.hasEndpointsOn(host) === true,
      onLostHosts: (lost) => {
        this.#discovery?.avoid(lost);
        this.#programmer.avoid(lost);
      },
      time: systemTime,
      logger,
    });
    this.#discovery =
      config.discoveryDir === undefined
        ? undefined
        : new DiscoveryFeed({
            server: new DiscoveryProcess(config.discoveryDir, config.hostName, logger),
            share: () => this.#programmer.share,
            checkSuspects: () => this.#gossip.checkSuspects(),
            time: systemTime,
          });
    this.report = new AgentReport({
      config,
      programmer: this.#programmer,
      reconciler: this.#reconciler,
      gossip: this.#gossip,
      prober: this.#prober,
    });
    const folder = identityDir === undefined ? undefined : new ManagerFolder(identityDir);
    this.#managers =
      folder &&
      new ManagerFollower({ ...config, folder, messenger, unsaved, time: systemTime, logger });
    this.#heartbeats = this.#makeHeartbeatLoop();
    this.#publicAddress = new PublicAddress(config, () => messenger.seenAddress);
    messenger.onStatus((status) => {
      if (status !== 'connected') return;
      if (this.#publicAddress.update()) this.#heartbeats.renew();
      this.#heartbeats.reconnected();
    });
  }

  async onApplicationBootstrap(): Promise<void> {
    await Promise.all([this.#underlay.start(), this.#watch.start(), this.#firewallWatch.start()]);
    await this.#gossip.start();
    const { hostId, identityDir } = this.#config;
    if (identityDir !== undefined) {
      const parts = {
        programmer: this.#programmer,
        heartbeats: this.#heartbeats,
        prober: this.#prober,
      };
      this.#closeStatus = await serveStatus(identityDir, { hostId, ...parts }, this.#logger);
    }
    this.#prober.start();
    // Last: the transport subscribes right after this hook, before the registry can answer the registration with a push.
    this.#heartbeats.start();
  }

  /** Leaves the kernel as it is, since the data plane outlives the agent (P4). */
  async onModuleDestroy(): Promise<void> {
    this.#closeStatus?.();
    await Promise.all([this.#runtimes.stop(), this.#heartbeats.announceStop()]);
    this.#underlay.stop();
    this.#hostServices.stop();
    this.#programmer.stop();
    this.flows.stop();
    this.tunnel.stop();
    this.#sites.sockets.close();
    this.#watch.stop();
    this.#firewallWatch.stop();
    this.#prober.stop();
    this.#names.stop();
    this.#discovery?.stop();
    await Promise.all([this.#gossip.stop(), this.tunnelStart.end(), this.#kernel.close()]);
  }

  get programmer(): Programmer {
    return this.#programmer;
  }

  get heartbeats(): HeartbeatLoop {
    return this.#heartbeats;
  }

  get ledger(): EndpointLedger {
    return this.#ledger;
  }

  /** Resolvers and probes. Both have sockets in the namespaces of networks, which must be closed before the namespaces are deleted. */
  #followers(): Names {
    const names = this.#names;
    const prober = this.#prober;
    return {
      withdraw: (share) => {
        names.withdraw(share);
        prober.follow(share);
        this.#hostServices.follow(share);
      },
      prepare: (share) => names.prepare(share),
      announce: (share) => names.announce(share),
      // The hosts of the networks stay the same, so the probes need no update.
      withdrawEndpoints: (endpoints) => names.withdrawEndpoints(endpoints),
      announceEndpoints: (endpoints) => names.announceEndpoints(endpoints),
      changeServices: (changes) => names.changeServices(changes),
      open: (netns) => names.open(netns),
      openAll: () => names.openAll(),
      release: (netns) => {
        names.release(netns);
        prober.release(netns);
      },
    };
  }

  #makeHeartbeatLoop(): HeartbeatLoop {
    const { hostId, hostName, bootId, vtep } = this.#config;
    return new HeartbeatLoop({
      messenger: this.#messenger,
      time: systemTime,
      logger: this.#logger,
      registration: () => ({
        id: hostId,
        name: hostName,
        vtep,
        gossip: this.#gossip.address,
        underlayMtu: this.#underlay.mtu,
        features: this.#underlay.features,
        version: buildInfo.version,
        bootId,
        labels: this.#config.hostLabels,
        ...this.#publicAddress.registration,
        ...(this.#underlay.routes === null ? {} : { routes: this.#underlay.routes }),
      }),
      heartbeat: () => ({
        host: hostId,
        bootId,
        programmed: this.#programmer.programmed.revision,
        digest: this.#programmer.programmed.digest,
        repairs: this.#programmer.repairs,
        features: this.#underlay.features,
        version: buildInfo.version,
        ...limitReports(hostId, {
          opinions: this.#sites.withPorts(this.#gossip.opinions()),
          reachability: this.#prober.report(),
        }),
        ...this.report.droppedTotals,
        ...this.#programmer.listedFaults,
        ...this.#runtimes.heartbeatFields,
      }),
      onAnswer: () => this.#runtimes.answered(),
      onEnrolment: () => this.#runtimes.followEnrolment(),
      onManagers: (areNew) => void this.#managers?.answered(areNew),
      onRegistered: ({ peers, minRevision }) => {
        this.#programmer.registered(minRevision);
        this.#gossip.join(peers.map(({ gossip }) => gossip));
        this.#connectRuntimes();
      },
      needsLease: () => this.#reconciler.guarded.length > 0,
      onLease: (sentAt, leaseMs) => void this.#guard.granted(sentAt, leaseMs),
      onDismissed: (refusal) => this.#withdraw(refusal),
    });
  }

  #connectRuntimes(): void {
    this.#runtimes.connect({
      messenger: this.#messenger,
      share: () => this.#programmer.share,
      isShareKnown: () => this.#programmer.programmed.revision > 0,
      committed: (id) => this.#programmer.endpoint(id),
      faults: () => this.#programmer.faults,
      onDetach: (id) => this.#ledger.release(id),
    });
  }

  #withdraw(refusal: SkeinError): void {
    // Lets the engine's calls fail with the reason, instead of a timeout.
    this.#connectRuntimes();
    this.#programmer.withdraw(refusal).catch((thrown: unknown) => {
      this.#logger.error({ fault: String(thrown) }, 'failed to remove the networks of this host');
    });
  }

  #reportRepair({ kind, networkId, reason, count }: Repair): void {
    const summary = count === 1 ? reason : `${reason}, and ${count - 1} more`;
    this.#logger.info({ kind, networkId, reason, count }, 'kernel repaired');
    this.#messenger.publishEvent(kernelRepairedEvent, {
      at: Date.now(),
      hostId: this.#config.hostId,
      networkId: networkId ?? 'host',
      kind,
      reason: summary,
    });
  }
}
