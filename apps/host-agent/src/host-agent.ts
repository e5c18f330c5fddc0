// Gives the agent of libs/host/agent the real kernel, disk, sockets and container runtimes, and
// starts and stops them in order. A part reads only parts above it, and posts events to the others.

import {
  Agent,
  EgressChecks,
  FlowCollector,
  limitReports,
  loadHostState,
  Mailbox,
} from '@skein/agent';
import {
  lostPortOf,
  Prober,
  tryKernel,
  type AgentEvent,
  type HostState,
  type Listener,
} from '@skein/agent';
import { every } from '@skein/basics';
import { forwardLimits, kernelRepairedEvent } from '@skein/contracts';
import { DiscoveryFeed, DiscoveryProcess, makeDiscoveryFolder } from '@skein/discovery';
import { hostNetns, tunnelNetns } from '@skein/kernel';
import { buildInfo, listensAt, portHolders, systemTime as time } from '@skein/machine';
import { FailingTasks, type Logger, type Messenger } from '@skein/messaging';
import { resolverPrefix } from '@skein/names';
import { hostBridges, isNamespace, tcpSocketIn } from '@skein/netlink';
import { defaultVxlanPort } from '@skein/problems';
import { NameFeed } from '@skein/resolver';
import { DockerBridge, runtimeBridges, Runtimes } from '@skein/runtimes';
import { StartRouter, SwarmWatch, SystemBridgeLinks } from '@skein/runtimes';
import { agentFiles, type AgentFiles } from './agent-files';
import { ContainerLinks } from './containers/container-links';
import { domainLimitFaults } from './containers/domain-limit';
import { DeviceEntries } from './devices/device-entries';
import { EdgeCheck, factsOf } from './edge/edge-check';
import { Traces } from './explain/traces';
import { Forwards } from './forwards/forwards';
import type { HostAgentConfig } from './host-agent.config';
import { machineId } from './identity/machine-id';
import { AnnouncingKernel } from './kernel/announcing-kernel';
import { NetlinkWatch } from './kernel/netlink-watch';
import { hasIpv6, probeSockets } from './kernel/overlay-probes';
import { tunnelCheck, Underlay } from './kernel/underlay';
import { watchAddress } from './managers/address-watch';
import { LateMessenger } from './managers/late-messenger';
import { ManagerFolder } from './managers/manager-folder';
import { ManagerFollower } from './managers/manager-follower';
import { Gossip } from './membership/gossip';
import { GossipPort } from './membership/gossip-port';
import { sealingWith } from './membership/statement-sealing';
import { containerProblems } from './problems/container-problems';
import { ProblemWatch } from './problems/problem-watch';
import { UnsavedFiles } from './share/unsaved-files';
import { AgentReport } from './status/agent-report';
import { serveStatus, serveWithdrawals } from './status/local-sockets';
import { LostPorts, type LostPort } from './status/lost-ports';
import { PublicAddress } from './tunnel/public-address';
import { Sites } from './tunnel/sites';
import { askEgressHost, ownAddresses } from './uplink/egress-sockets';
import { HostServices } from './uplink/host-services';
import { OpenBridges } from './uplink/open-bridges';

const portCheckMs = 5_000;

export class HostAgent {
  readonly runtimes = new Runtimes();
  readonly unsaved: UnsavedFiles;
  readonly flows: FlowCollector;
  readonly forwards: Forwards;
  readonly devices: DeviceEntries;
  readonly traces: Traces;
  readonly agent: Agent;
  readonly links: ContainerLinks;
  readonly report: AgentReport;
  readonly names: NameFeed;
  readonly #egress: EgressChecks;
  readonly #mailbox = new Mailbox();
  readonly #messenger = new LateMessenger(this.#mailbox);
  readonly #firewallWatch = new NetlinkWatch((netns) => netns);
  readonly #files: AgentFiles;
  readonly #kernel: AnnouncingKernel;
  readonly #watch: NetlinkWatch;
  readonly #underlay: Underlay;
  readonly #openBridges: OpenBridges;
  readonly #hostServices: HostServices;
  readonly #publicAddress: PublicAddress;
  readonly #prober: Prober;
  readonly #sites: Sites;
  readonly #swarm: SwarmWatch;
  readonly #gossipPort: GossipPort;
  readonly #gossip: Gossip;
  readonly #lostPorts = new LostPorts(() => this.#findLostPorts(), portHolders);
  readonly #discovery: DiscoveryFeed | undefined;
  readonly #bridgeLinks: SystemBridgeLinks;
  readonly #dockerBridge: DockerBridge;
  readonly #problems: ProblemWatch;
  readonly #edge: EdgeCheck;
  private readonly logger: Logger;
  #managers: ManagerFollower | undefined;
  #closeSockets: (() => void)[] = [];
  #cancelPortChecks: (() => void) | undefined;
  #started: Promise<void> | undefined;
  #stopped: Promise<void> | undefined;

  constructor(
    private readonly config: HostAgentConfig,
    plainLogger: Logger,
  ) {
    const tasks = new FailingTasks(time);
    const logger = (this.logger = tasks.withLogger(plainLogger));
    const { hostId, vtep, vxlanPort, netnsDir, netnsPrefix, discoveryDir } = config;
    const settings = { self: hostId, vtep, vxlanPort, netnsPrefix };
    const mailbox = this.#mailbox;
    const messenger = this.#messenger;
    const renew = (): void => mailbox.post({ kind: 'registrationChanged' });

    // The disk and the kernel.
    this.unsaved = new UnsavedFiles(time, logger);
    const files = (this.#files = agentFiles(config, this.unsaved));
    const privateKeyOf = (publicKey: string): string | undefined =>
      files.tunnel.privateKeyOf(publicKey) ?? files.deviceKey.privateKeyOf(publicKey);
    const kernel = new AnnouncingKernel({ netnsDir, netnsPrefix, privateKeyOf }, logger);
    const pathOf = (netns: string): string => kernel.pathOf(netns);
    this.#kernel = kernel;
    this.devices = new DeviceEntries(files.deviceKey, kernel, netnsPrefix);
    this.#watch = new NetlinkWatch(pathOf, logger);
    const underlay = (this.#underlay = new Underlay({
      vtep,
      mtu: config.underlayMtu,
      mayTune: config.tuneUnderlay,
      tryKernel: () => tryKernel(kernel, settings),
      fastPath: config.fastPath
        ? { card: config.fastPathCard, use: (more) => kernel.useFastPath({ vxlanPort, ...more }) }
        : undefined,
      onChange: renew,
      logger,
    }));

    // The share.
    const ports = { mailbox, messenger, kernel, underlay, files, time, logger };
    const state = loadHostState({
      ...config,
      ...ports,
      settings: { ...settings, hasProbes: hasIpv6(), anycast: [resolverPrefix] },
      hasSandbox: isNamespace,
    });
    const { current, share, tunnel } = state;
    const base = { ...config, ...state, kernel, pathOf };

    // The host's firewall.
    this.#openBridges = new OpenBridges({
      ...base,
      bridges: hostBridges,
      askRuntimes: () => runtimeBridges(config),
      onChange: () => mailbox.post({ kind: 'program', isWhole: true }),
    });
    this.#hostServices = new HostServices({
      ...base,
      mayChangeIptables: config.iptables,
      hasFirewallChanged: () => this.#firewallWatch.changed(new Set([hostNetns])).length > 0,
    });

    // The other hosts.
    this.#publicAddress = new PublicAddress(config, () => messenger.current?.seenAddress);
    const prober = (this.#prober = new Prober({
      ...base,
      self: hostId,
      open: probeSockets(pathOf),
      pathTo: (host, network) => tunnel.report.to(host, network, time.wallMs()),
      link: () => ({ vtep, underlayMtu: underlay.mtu }),
      card: { index: () => underlay.fastCard, allow: (vteps) => underlay.allowCard(vteps) },
      onChange: renew,
      onFrame: (networkId, from, bytes) => mailbox.post({ kind: 'frame', networkId, from, bytes }),
    }));
    this.#egress = new EgressChecks({
      ...base,
      ownAddresses,
      hasJoined: (id) => current.hasJoined(id),
      ask: (check, timeoutMs) => askEgressHost(check, pathOf(check.netns), timeoutMs),
      onChange: () => mailbox.post({ kind: 'program' }),
    });
    this.#swarm = new SwarmWatch(vtep, () => void this.#gossip.leavePortToSwarm());
    const port = (this.#gossipPort = new GossipPort({
      ...base,
      swarm: this.#swarm,
      holders: portHolders,
      unsaved: this.unsaved,
      onChange: renew,
    }));
    this.#sites = new Sites({ ...base, port, netns: pathOf(tunnelNetns(netnsPrefix)) });
    const gossip = (this.#gossip = new Gossip({ ...base, port, detour: this.#sites.sockets }));

    // The containers, and the tools that look at their connections.
    const names = (this.names = new NameFeed(config, logger));
    if (discoveryDir !== undefined) {
      const server = new DiscoveryProcess(discoveryDir, config.hostName, logger);
      const checkSuspects = () => gossip.checkSuspects();
      this.#discovery = new DiscoveryFeed({ server, share, checkSuspects, time });
    }
    const endpoint = (id: string) => current.endpoint(id);
    this.#bridgeLinks = new SystemBridgeLinks(config.dockerSocket);
    this.#dockerBridge = new DockerBridge({
      ...base,
      endpoint,
      links: this.#bridgeLinks,
      starts: new StartRouter(config.dockerSocket, logger),
      networks: () => share().networks,
      program: async () => (await mailbox.program()).bridgeGuardFault,
    });
    this.forwards = new Forwards({
      ...base,
      endpoint,
      socketIn: (vni, address) =>
        tcpSocketIn(pathOf(`${netnsPrefix}${vni}`), address, {
          readableHighWaterMark: forwardLimits.requestBytes,
        }),
      flush: async () => messenger.current?.flush(),
    });
    const traces = (this.traces = new Traces(base));
    this.flows = new FlowCollector({
      ...base,
      namesOf: (netns, pairs) => names.process.ask('namesOf', netns, pairs),
      isTracing: () => traces.isTracing,
    });

    // The agent, and what reports on it.
    const { reconciler, status } = (this.agent = new Agent(state, {
      reconcileMs: config.reconcileMs,
      waitsForManager: config.waitForManager,
      names,
      // The prober has sockets in the namespaces too, and must close them before one is deleted.
      watch: {
        changed: (namespaces) => this.#watch.changed(namespaces),
        release: (netns) => [prober, this.#watch].forEach((part) => part.release(netns)),
      },
      dockerBridge: this.#dockerBridge,
      openBridges: this.#openBridges,
      egress: this.#egress,
      peers: prober,
      sealing: sealingWith(gossip),
      listeners: this.#listeners(state),
      registration: () => this.#registration(),
      heartbeat: () => this.#heartbeat(),
    }));
    this.links = new ContainerLinks({
      ...base,
      reconciler,
      resolver: names.process,
      bridge: this.#dockerBridge,
      egress: this.#egress,
    });
    this.report = new AgentReport({ ...base, reconciler, status, gossip, prober });
    this.#edge = new EdgeCheck(config, factsOf(this.agent, gossip, base));
    this.#problems = new ProblemWatch(
      [
        () => this.runtimes.problems(),
        () => this.#egress.problems(),
        containerProblems({ ...base, resolver: names.process, flows: this.flows }),
        () => tasks.lasting().map((detail) => ({ code: 'task_failing', detail })),
      ],
      base,
    );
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
    const names = this.names;
    const settings = { ...config, onDataRoot: (folder?: string) => this.#swarm.follow(folder) };
    // At a boot, Docker starts right after this.
    if (config.dockerSocket !== undefined) this.#swarm.follow();
    await this.#bridgeLinks.load();
    await Promise.all([
      this.runtimes.start(settings, this.agent.endpoints, logger, names, this.#dockerBridge),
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
    const { heartbeats } = this.agent;
    this.#messenger.current = messenger;
    this.#publicAddress.update();
    if (config.identityDir !== undefined) {
      const folder = new ManagerFolder(config.identityDir);
      this.#managers = new ManagerFollower({ ...config, folder, messenger, unsaved, time, logger });
    }
    await this.#started;
    await this.#gossip.start();
    await this.#lostPorts.check();
    messenger.onStatus((status) => {
      this.#mailbox.post({ kind: 'natsChanged' });
      if (status !== 'connected') return;
      if (this.#publicAddress.update()) heartbeats.renew();
      heartbeats.reconnected();
    });
    heartbeats.start();
  }

  /** Leaves the kernel as it is (P4). Later calls only wait for the first. */
  stop(): Promise<void> {
    return (this.#stopped ??= this.#stop());
  }

  async #start(): Promise<void> {
    const { config, logger, agent } = this;
    const { hostId, identityDir, vtep } = config;
    const faults = tunnelCheck(vtep);
    if (identityDir !== undefined)
      watchAddress({
        hostId,
        folder: new ManagerFolder(identityDir),
        isAddressGone: () => faults().length > 0,
        save: (write) => this.unsaved.save('the request for an upkeep', write),
        after: (delayMs, work) => void setTimeout(work, delayMs).unref(),
      });
    const parts = [this.#underlay, this.#watch, this.#firewallWatch, this.#openBridges];
    await Promise.all(parts.map((part) => part.start()));
    const withdrawals = {
      announce: () => this.#edge.announceShutdown(),
      host: () => agent.withdrawHost(),
      engine: () => this.runtimes.withdraw(),
    };
    const sources = { agent, prober: this.#prober, gossip: this.#gossip, watch: this.#problems };
    if (identityDir !== undefined)
      this.#closeSockets = await Promise.all([
        serveStatus(identityDir, sources, logger),
        serveWithdrawals(identityDir, withdrawals, logger),
      ]);
    this.#prober.start();
    this.#problems.start();
    this.#cancelPortChecks = every(time, portCheckMs, () => {
      void this.#gossipPort.checkSwarm();
      void this.#lostPorts.check();
      void this.#edge.open();
    });
    agent.start();
  }

  async #stop(): Promise<void> {
    const { agent, runtimes, traces } = this;
    await this.#started;
    for (const close of this.#closeSockets) close();
    this.#cancelPortChecks?.();
    for (const part of [this.#edge, this.forwards, this.#problems]) part.stop();
    await Promise.all([runtimes.stop(), traces.stop(), agent.heartbeats.announceStop()]);
    const parts = [
      agent,
      this.#underlay,
      this.#hostServices,
      this.flows,
      this.#prober,
      this.#egress,
    ];
    for (const part of [...parts, this.#watch, this.#firewallWatch, this.names]) part.stop();
    for (const part of [this.#openBridges, this.#dockerBridge, this.#discovery]) part?.stop();
    this.#swarm.stop();
    this.#sites.sockets.close();
    this.#files.tunnel.flush();
    await Promise.all([this.#gossip.stop(), this.#files.state?.close(), this.#kernel.close()]);
  }

  /** Returns them in the order in which they get each share. */
  #listeners({ current }: HostState): Listener[] {
    const limited = () => this.names.process.limited.flatMap((id) => current.endpoint(id) ?? []);
    return [
      { faults: tunnelCheck(this.config.vtep) },
      {
        event: (event) => this.#notice(event),
        connect: (peers) => (peers ? this.#gossip.join(peers) : void this.#gossip.search()),
        faults: () => [...this.#underlay.faults, ...this.unsaved.faults],
      },
      { faults: () => [...this.#lostPorts.faults, ...this.#gossipPort.faults] },
      this.runtimes,
      this.#dockerBridge,
      {
        share: (changes) => {
          this.flows.follow(changes);
          this.forwards.closeForbidden();
          void this.traces.cleanUp();
          this.#discovery?.follow(changes?.endpoints ?? null);
          if (changes !== null) return;
          this.#prober.follow(current.whole);
          this.#egress.follow();
        },
        programmed: () => this.#discovery?.started(),
        faults: () => [...domainLimitFaults(limited()), ...this.#prober.cardTrials.faults],
      },
      this.#hostServices,
      { programmed: () => this.#edge.start(), faults: () => this.#edge.faults },
    ];
  }

  #findLostPorts(): LostPort[] {
    const ofGossip: LostPort = {
      port: this.#gossipPort.current,
      effect:
        "this host does not gossip, and failures of hosts are noticed later: stop that program, or repeat this host's init or join with --gossip-port",
      isInTheWay: (holder) => listensAt(holder, this.config.vtep),
    };
    const ofKernel = new Set(
      this.agent.reconciler.faults.flatMap((fault) => lostPortOf(fault) ?? []),
    );
    const effect = 'the traffic that needs this port does not pass: stop that program';
    return [
      ...(this.#gossipPort.isLost ? [ofGossip] : []),
      ...[...ofKernel].map((port): LostPort => ({
        port,
        effect,
        isInTheWay: (holder) => holder.port.endsWith('udp'),
      })),
    ];
  }

  #notice(event: AgentEvent): void {
    const { hostId, identityDir } = this.config;
    if (event.kind === 'registered') this.#prober.narrowPaths.restore(event.reply.host.pathMtus);
    else if (event.kind === 'managersListed') void this.#managers?.answered(event.areNew);
    else if (event.kind === 'hostsLost') this.#discovery?.avoid(event.hosts);
    else if (event.kind === 'handshakesRead')
      void this.#sites.follow().then((reached) => this.#gossip.rejoin(reached));
    else if (event.kind === 'dismissed' && identityDir !== undefined)
      this.unsaved.save('the list of managers', () =>
        new ManagerFolder(identityDir).resign(hostId),
      );
    else if (event.kind === 'displaced') {
      // The agent only answers `status` and `doctor` until it restarts. The kernel stays (P14).
      this.#prober.stop();
      this.#edge.stop();
      void this.#gossip.stop();
    } else if (event.kind === 'repaired') {
      const { kind, networkId, reason, count } = event.repair;
      const summary = count === 1 ? reason : `${reason}, and ${count - 1} more`;
      const facts = { hostId, networkId: networkId ?? 'host', kind, reason: summary };
      this.logger.info(event.repair, 'kernel repaired');
      this.#messenger.current?.publishEvent(kernelRepairedEvent, { at: Date.now(), ...facts });
    }
  }

  #registration() {
    const { config } = this;
    const { mtu, features, missingFeatures, routes } = this.#underlay;
    return {
      name: config.hostName,
      machine: config.machineId ?? machineId(config.vtep),
      gossip: this.#gossip.address,
      underlayMtu: mtu,
      pathMtus: this.#prober.narrowPaths.pathMtus,
      features,
      missingFeatures,
      version: buildInfo.version,
      labels: config.hostLabels,
      ...this.#publicAddress.registration,
      ...(routes !== null && { routes }),
    };
  }

  #heartbeat() {
    const opinions = this.#sites.withPorts(this.#gossip.opinions());
    const { problems } = this.#problems;
    const { vxlanPort } = this.config;
    return {
      features: this.#underlay.features,
      version: buildInfo.version,
      ...limitReports(this.config.hostId, { opinions, reachability: this.#prober.report() }),
      ...this.runtimes.heartbeatFields,
      ...(problems.length > 0 && { problems: [...problems] }),
      ...(vxlanPort !== defaultVxlanPort && { vxlanPort }),
    };
  }
}
