// Gives the agent of libs/host/agent the real kernel, disk, sockets and container runtimes, and starts and stops them in order.

import {
  assembleAgent,
  FlowCollector,
  limitReports,
  Prober,
  tryKernel,
  type Agent,
  type AgentPorts,
  type Follower,
  type Names,
  type Repair,
} from '@skein/agent';
import { forwardLimits, kernelRepairedEvent, programContract } from '@skein/contracts';
import { DiscoveryFeed, DiscoveryProcess, makeDiscoveryFolder } from '@skein/discovery';
import type { Logger, Messenger } from '@skein/messaging';
import { resolverPrefix } from '@skein/names';
import { hostNetns, tunnelNetns } from '@skein/kernel';
import { buildInfo, systemTime as time } from '@skein/machine';
import { tunnelMtuOf } from '@skein/share';
import { hostBridges, isNamespace, tcpSocketIn } from '@skein/netlink';
import { NameFeed } from '@skein/resolver';
import {
  DockerBridge,
  runtimeBridges,
  Runtimes,
  StartRouter,
  SystemBridgeLinks,
} from '@skein/runtimes';
import { bridgeGuardIn } from '@skein/dataplane';
import { agentFiles, type AgentFiles } from './share/agent-files';
import { AgentReport } from './status/agent-report';
import { Traces } from './explain/traces';
import { Forwards } from './forwards/forwards';
import type { HostAgentConfig } from './host-agent.config';
import { machineId } from './identity/machine-id';
import { LateMessenger } from './managers/late-messenger';
import { serveStatus, serveWithdrawals } from './status/local-sockets';
import { watchAddress } from './managers/address-watch';
import { ManagerFolder } from './managers/manager-folder';
import { ManagerFollower } from './managers/manager-follower';
import { Gossip } from './membership/gossip';
import { networkAnswers } from './membership/network-answers';
import { sealingWith } from './membership/statement-sealing';
import { NetlinkWatch } from './kernel/netlink-watch';
import { AnnouncingKernel } from './kernel/announcing-kernel';
import { hasIpv6, probeSockets } from './kernel/overlay-probes';
import { PublicAddress } from './tunnel/public-address';
import { Sites } from './tunnel/sites';
import { tunnelCheck, Underlay } from './kernel/underlay';
import { UnsavedFiles } from './share/unsaved-files';
import { HostServices } from './uplink/host-services';
import { OpenBridges } from './uplink/open-bridges';
import { ContainerLinks } from './containers/container-links';
import { domainLimitFaults } from './containers/domain-limit';

export class HostAgent {
  readonly agent: Agent;
  readonly runtimes = new Runtimes();
  readonly unsaved: UnsavedFiles;
  readonly flows: FlowCollector;
  readonly report: AgentReport;
  readonly forwards: Forwards;
  readonly traces: Traces;
  readonly links: ContainerLinks;
  readonly #bridgeLinks: SystemBridgeLinks;
  readonly #dockerBridge: DockerBridge;
  readonly #messenger = new LateMessenger(() => this.#stopActingAsHost());
  readonly #files: AgentFiles;
  readonly #kernel: AnnouncingKernel;
  readonly #watch: NetlinkWatch;
  readonly #firewallWatch = new NetlinkWatch((netns) => netns);
  readonly #names: NameFeed;
  readonly #prober: Prober;
  readonly #underlay: Underlay;
  readonly #hostServices: HostServices;
  readonly #openBridges: OpenBridges;
  readonly #discovery: DiscoveryFeed | undefined;
  readonly #sites: Sites;
  readonly #gossip: Gossip;
  readonly #publicAddress: PublicAddress;
  #managers: ManagerFollower | undefined;
  #closeSockets: (() => void)[] = [];
  #started: Promise<void> | undefined;
  #stopped: Promise<void> | undefined;

  constructor(
    private readonly config: HostAgentConfig,
    private readonly logger: Logger,
  ) {
    const { hostId, netnsPrefix, netnsDir, discoveryDir, gossipPort } = config;
    const share = () => this.agent.current.share;
    this.unsaved = new UnsavedFiles(time, logger);
    this.#files = agentFiles(config, this.unsaved);
    const { privateKeyOf } = this.#files.tunnel;
    const kernel = new AnnouncingKernel({ netnsDir, netnsPrefix, privateKeyOf }, logger);
    this.#kernel = kernel;
    this.#watch = new NetlinkWatch((netns) => kernel.pathOf(netns), logger);
    this.#names = new NameFeed(config, logger);
    this.#prober = this.#makeProber();
    this.#underlay = this.#makeUnderlay();
    this.#hostServices = this.#makeHostServices();
    this.#openBridges = new OpenBridges({
      bridges: hostBridges,
      askRuntimes: () => runtimeBridges(config),
      onChange: () => void this.agent.programmer.followSettings(),
      time,
      logger,
    });
    this.#publicAddress = new PublicAddress(config, () => this.#messenger.current?.seenAddress);
    this.flows = this.#makeFlows();
    this.links = this.#makeLinks();
    this.#bridgeLinks = new SystemBridgeLinks(config.dockerSocket);
    this.#dockerBridge = this.#makeDockerBridge();
    if (discoveryDir !== undefined) {
      const server = new DiscoveryProcess(discoveryDir, config.hostName, logger);
      const checkSuspects = () => this.#gossip.checkSuspects();
      this.#discovery = new DiscoveryFeed({ server, share, checkSuspects, time });
    }
    this.forwards = new Forwards({
      hostId,
      time,
      share,
      endpoint: (id) => this.agent.current.endpoint(id),
      socketIn: (vni, address) =>
        tcpSocketIn(kernel.pathOf(`${netnsPrefix}${vni}`), address, {
          readableHighWaterMark: forwardLimits.requestBytes,
        }),
      flush: async () => this.#messenger.current?.flush(),
    });
    this.traces = new Traces({ ...config, share, pathOf: (netns) => kernel.pathOf(netns), logger });
    this.agent = assembleAgent(this.#ports());
    this.#sites = new Sites({
      tunnel: this.agent.tunnel,
      gossipPort,
      time,
      logger,
      netns: kernel.pathOf(tunnelNetns(netnsPrefix)),
      onReached: (addresses) => this.#gossip.rejoin(addresses),
    });
    this.#gossip = this.#makeGossip();
    this.report = new AgentReport({
      ...this.agent,
      config,
      gossip: this.#gossip,
      prober: this.#prober,
    });
  }

  /** Resolves when all that needs no manager has started. */
  get started(): Promise<void> {
    return this.#started ?? Promise.resolve();
  }

  get canCarryNetworks(): boolean {
    return this.#underlay.faults.length === 0;
  }

  /** From here on, the runtimes' calls are accepted. */
  async openPlugins(): Promise<void> {
    const { config, logger } = this;
    const names = this.#names;
    await this.#bridgeLinks.load();
    await Promise.all([
      this.runtimes.start(config, this.agent.endpoints, logger, names, this.#dockerBridge),
      names.start(),
    ]);
    if (config.discoveryDir !== undefined) makeDiscoveryFolder(config.discoveryDir, logger);
  }

  /** Starts all that needs no manager, while NATS is being connected. */
  start(): void {
    this.#gossip.prepare();
    this.#started = this.#start();
  }

  async joinCluster(messenger: Messenger): Promise<void> {
    const { config, logger, unsaved } = this;
    const { heartbeats, link } = this.agent;
    this.#messenger.current = messenger;
    this.#publicAddress.update();
    if (config.identityDir !== undefined) {
      const folder = new ManagerFolder(config.identityDir);
      this.#managers = new ManagerFollower({ ...config, folder, messenger, unsaved, time, logger });
    }
    await this.#started;
    await this.#gossip.start();
    messenger.onStatus((status) => {
      link.update();
      if (status !== 'connected') return;
      if (this.#publicAddress.update()) heartbeats.renew();
      heartbeats.reconnected();
    });
    heartbeats.start();
  }

  /** Leaves the kernel as it is, since the data plane outlives the agent (P4). Later calls only wait for the first. */
  stop(): Promise<void> {
    return (this.#stopped ??= this.#stop());
  }

  async #start(): Promise<void> {
    const { config, logger } = this;
    const { hostId, identityDir } = config;
    if (identityDir !== undefined) this.#watchAddress(identityDir);
    const parts = [this.#underlay, this.#watch, this.#firewallWatch, this.#openBridges];
    await Promise.all(parts.map((part) => part.start()));
    const sources = { ...this.agent, hostId, prober: this.#prober, gossip: this.#gossip };
    if (identityDir !== undefined)
      this.#closeSockets = await Promise.all([
        serveStatus(identityDir, sources, logger),
        serveWithdrawals(
          identityDir,
          (what) => (what === 'host' ? this.agent.withdrawHost() : this.runtimes.withdraw()),
          logger,
        ),
      ]);
    this.#prober.start();
    this.agent.start();
  }

  async #stop(): Promise<void> {
    await this.#started;
    for (const close of this.#closeSockets) close();
    this.forwards.stop();
    await Promise.all([
      this.runtimes.stop(),
      this.traces.stop(),
      this.agent.heartbeats.announceStop(),
    ]);
    const parts = [this.agent, this.#underlay, this.#hostServices, this.flows, this.#prober];
    for (const part of [...parts, this.#watch, this.#firewallWatch, this.#names]) part.stop();
    this.#openBridges.stop();
    this.#dockerBridge.stop();
    this.#sites.sockets.close();
    this.#discovery?.stop();
    this.#files.tunnel.flush();
    await Promise.all([this.#gossip.stop(), this.#files.state?.close(), this.#kernel.close()]);
  }

  /**
   * Two agents with one key would share the registry's pushes, and take each other's tunnels. So
   * this one only answers `status` and `doctor` until it restarts. The kernel stays as it is (P14).
   */
  #stopActingAsHost(): void {
    void this.#messenger.current?.listService(programContract.service).stop();
    this.#messenger.current = undefined;
    this.agent.stop();
    this.#prober.stop();
    void this.#gossip.stop();
  }

  #stopManaging(): void {
    const { hostId, identityDir } = this.config;
    if (identityDir === undefined) return;
    this.unsaved.save('the list of managers', () => new ManagerFolder(identityDir).resign(hostId));
  }

  #ports(): AgentPorts {
    const { config, logger, runtimes } = this;
    const { hostId, bootId, vtep, vxlanPort, netnsPrefix, reconcileMs, tunnelPort } = config;
    const underlay = this.#underlay;
    const { version } = buildInfo;
    return {
      bootId,
      reconcileMs,
      tunnelPort,
      time,
      logger,
      settings: {
        self: hostId,
        vtep,
        vxlanPort,
        netnsPrefix,
        hasProbes: hasIpv6(),
        anycast: [resolverPrefix],
      },
      waitsForManager: config.waitForManager,
      messenger: this.#messenger,
      kernel: this.#kernel,
      watch: this.#watch,
      files: this.#files,
      names: this.#namesAndProbes(),
      dockerBridge: this.#dockerBridge,
      peers: this.#prober,
      followers: this.#followers(),
      sealing: sealingWith(() => this.#gossip.keys),
      hasSandbox: isNamespace,
      gsoMaxBytes: () => underlay.gsoMaxBytes,
      openBridges: () => this.#openBridges.names,
      kernelLimits: () => underlay.kernelLimits,
      tunnelMtu: () => tunnelMtuOf({ vtep, underlayMtu: underlay.mtu }),
      registration: () => ({
        name: config.hostName,
        machine: config.machineId ?? machineId(vtep),
        gossip: this.#gossip.address,
        underlayMtu: underlay.mtu,
        pathMtus: this.#prober.narrowPaths.pathMtus,
        features: underlay.features,
        missingFeatures: underlay.missingFeatures,
        version,
        labels: config.hostLabels,
        ...this.#publicAddress.registration,
        ...(underlay.routes === null ? {} : { routes: underlay.routes }),
      }),
      heartbeat: () => ({
        features: underlay.features,
        version,
        ...limitReports(hostId, {
          opinions: this.#sites.withPorts(this.#gossip.opinions()),
          reachability: this.#prober.report(),
        }),
        ...this.report.droppedTotals,
        ...runtimes.heartbeatFields,
      }),
      onRegistered: ({ host }) => this.#prober.narrowPaths.restore(host.pathMtus),
      onDismissed: () => this.#stopManaging(),
      onEnrolment: () => runtimes.followEnrolment(),
      onManagers: (areNew) => void this.#managers?.answered(areNew),
      onRepair: (repair) => this.#reportRepair(repair),
      onHandshakes: () => void this.#sites.follow(),
    };
  }

  /** In the order in which they get each share. */
  #followers(): Follower[] {
    const [discovery, hostServices] = [this.#discovery, this.#hostServices];
    return [
      { faults: tunnelCheck(this.config.vtep) },
      { faults: () => this.#underlay.faults },
      { faults: () => this.unsaved.faults },
      { connect: (peers) => (peers ? this.#gossip.join(peers) : void this.#gossip.search()) },
      this.runtimes,
      this.#dockerBridge,
      {
        faults: () =>
          domainLimitFaults(
            this.#names.process.limited.flatMap((id) => this.agent.current.endpoint(id) ?? []),
          ),
      },
      { share: (changes) => this.flows.follow(changes) },
      { share: () => this.forwards.closeForbidden() },
      { share: () => void this.traces.cleanUp() },
      {
        share: (changes) => discovery?.follow(changes?.endpoints ?? null),
        programmed: () => discovery?.started(),
      },
      { programmed: () => hostServices.programmed(), faults: () => hostServices.faults },
    ];
  }

  /** Resolvers and probes. Both have sockets in the namespaces of networks, which must be closed before the namespaces are deleted. */
  #namesAndProbes(): Names {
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
      addDomains: (domains) => names.addDomains(domains),
      keepDomains: (domains) => names.keepDomains(domains),
      open: (netns) => names.open(netns),
      openAll: () => names.openAll(),
      release: (netns) => {
        names.release(netns);
        prober.release(netns);
      },
    };
  }

  #makeFlows(): FlowCollector {
    return new FlowCollector({
      ...this.config,
      kernel: this.#kernel,
      share: () => this.agent.current.share,
      namesOf: (netns, pairs) => this.#names.process.ask('namesOf', netns, pairs),
      isTracing: () => this.traces.isTracing,
      time,
      logger: this.logger,
    });
  }

  #makeLinks(): ContainerLinks {
    return new ContainerLinks({
      netnsPrefix: this.config.netnsPrefix,
      share: () => this.agent.current.share,
      closedPorts: async () => bridgeGuardIn(await this.agent.reconciler.read(hostNetns)).closed,
      resolver: this.#names.process,
    });
  }

  #makeDockerBridge(): DockerBridge {
    return new DockerBridge({
      links: this.#bridgeLinks,
      starts: new StartRouter(this.config.dockerSocket, this.logger),
      networks: () => this.agent.current.share.networks,
      endpoint: (id) => this.agent.current.endpoint(id),
      program: async () => {
        await this.agent.programmer.refresh();
        return this.agent.reconciler.bridgeGuardFault;
      },
      time,
      logger: this.logger,
    });
  }

  #makeProber(): Prober {
    return new Prober({
      self: this.config.hostId,
      netnsPrefix: this.config.netnsPrefix,
      pathTo: (host, network) => this.agent.tunnel.report.to(host, network, time.wallMs()),
      link: () => ({ vtep: this.config.vtep, underlayMtu: this.#underlay.mtu }),
      onChange: () => {
        const { pathMtus } = this.#prober.narrowPaths;
        this.logger.warn({ pathMtus }, 'the MTU of a path to another host has changed');
        this.agent.heartbeats.renew();
      },
      open: probeSockets((netns) => this.#kernel.pathOf(netns)),
      onFrame: (networkId, from, frame) => this.agent.exchange.receive(networkId, from, frame),
      time,
      logger: this.logger,
    });
  }

  #makeUnderlay(): Underlay {
    const { config, logger } = this;
    const { hostId: self, vtep, vxlanPort, netnsPrefix } = config;
    return new Underlay({
      vtep,
      mtu: config.underlayMtu,
      mayTune: config.tuneUnderlay,
      tryKernel: () => tryKernel(this.#kernel, { self, vtep, vxlanPort, netnsPrefix }),
      onChange: () => this.agent.heartbeats.renew(),
      logger,
    });
  }

  #makeHostServices(): HostServices {
    const { hostId, vtep, netnsPrefix, iptables } = this.config;
    return new HostServices({
      hostId,
      vtep,
      netnsPrefix,
      mayChangeIptables: iptables,
      hasFirewallChanged: () => this.#firewallWatch.changed(new Set([hostNetns])).length > 0,
      services: () => this.agent.current.share.services,
      time,
      logger: this.logger,
    });
  }

  #makeGossip(): Gossip {
    const { config, logger } = this;
    const { hostId, bootId, vtep, netnsPrefix } = config;
    const { current, link, programmer } = this.agent;
    const namespaceOf = (vni: number): string => this.#kernel.pathOf(`${netnsPrefix}${vni}`);
    return new Gossip({
      hostId,
      bootId,
      vtep,
      port: config.gossipPort,
      preset: config.gossipPreset,
      keys: config.gossipKeys,
      keysFile: config.gossipKeysFile,
      detour: this.#sites.sockets,
      share: () => current.share,
      isAlone: () => link.aloneSince !== undefined,
      isListed: (host) => this.#discovery?.hasEndpointsOn(host) === true,
      networkAnswers: (host, timeoutMs) =>
        networkAnswers(host, timeoutMs, { hostId, current, namespaceOf }),
      onLostHosts: (lost) => {
        this.#discovery?.avoid(lost);
        programmer.avoid(lost);
      },
      time,
      logger,
    });
  }

  #watchAddress(folder: string): void {
    const faults = tunnelCheck(this.config.vtep);
    watchAddress({
      hostId: this.config.hostId,
      folder: new ManagerFolder(folder),
      isAddressGone: () => faults().length > 0,
      save: (write) => this.unsaved.save('the request for an upkeep', write),
      after: (delayMs, work) => void setTimeout(work, delayMs).unref(),
    });
  }

  #reportRepair({ kind, networkId, reason, count }: Repair): void {
    const summary = count === 1 ? reason : `${reason}, and ${count - 1} more`;
    this.logger.info({ kind, networkId, reason, count }, 'kernel repaired');
    this.#messenger.current?.publishEvent(kernelRepairedEvent, {
      at: Date.now(),
      hostId: this.config.hostId,
      networkId: networkId ?? 'host',
      kind,
      reason: summary,
    });
  }
}
