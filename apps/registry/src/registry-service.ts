// Runs the registry while this replica is active: serves requests, sends agents their shares, decides which hosts are down, and releases
// addresses. While the store is full, it answers only what the committed state and the history tell.

import { randomInt } from 'node:crypto';
import {
  Inject,
  Injectable,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
} from '@nestjs/common';
import { alertKeyOf } from '@skein/authority';
import { stateRoot, type Compare } from '@skein/contracts';
import { readValue, systemTime as time } from '@skein/machine';
import { FailingTasks, Messenger, type Logger } from '@skein/messaging';
import {
  ActiveReplica,
  agentPrograms,
  Alerts,
  domainOf,
  fenced,
  JoinService,
  Managers,
  networkCommands,
  ProblemList,
  startDomain,
  type DomainOptions,
  type Fence,
  type HostSigner,
  type IdGenerator,
} from '@skein/registry';
import { CONFIG, LOGGER, ServiceTransport, STORE, STORE_REQUESTS } from '@skein/service-boot';
import type { Store } from '@skein/store-client';
import { HttpReceivers } from './alerts/http-receivers';
import { CurrentDomain } from './current-domain';
import { hostSignerOf } from './joining/host-signer';
import type { RegistryConfig } from './registry.config';
import { ReplicaState } from './replica-state';

type Activation = Pick<DomainOptions, 'isActive' | 'onReplaced'>;

/** Never holds, so nothing could be committed with it. */
const closedFence: Compare = { key: stateRoot, target: 'createRevision', operator: '<', value: 0 };

const ids: IdGenerator = {
  id: () => Array.from({ length: 20 }, () => randomInt(36).toString(36)).join(''),
};

@Injectable()
export class RegistryService implements OnApplicationBootstrap, OnApplicationShutdown {
  isServing = false;
  private readonly signer: HostSigner | undefined;
  private readonly receivers: HttpReceivers;
  private readonly activeReplica: ActiveReplica;

  constructor(
    @Inject(CONFIG) private readonly config: RegistryConfig,
    @Inject(STORE) private readonly store: Store,
    @Inject(STORE_REQUESTS) private readonly requests: Pick<Messenger, 'request'>,
    @Inject(LOGGER) private readonly logger: Logger,
    @Inject(Messenger) private readonly messenger: Messenger,
    @Inject(ServiceTransport) private readonly transport: ServiceTransport,
    @Inject(ReplicaState) private readonly state: ReplicaState,
    @Inject(CurrentDomain) private readonly current: CurrentDomain,
  ) {
    this.signer = hostSignerOf(config, time);
    const { alertKey, hostSigningKey: file } = config;
    const hosts = file && readValue(file, 'SKEIN_HOST_SIGNING_KEY');
    this.receivers = new HttpReceivers(hosts ? alertKeyOf({ alertKey, hosts }) : alertKey);
    this.activeReplica = new ActiveReplica({
      store,
      time,
      replicaId: config.replicaId,
      ttlMs: config.activationTtlMs,
      logger,
      view: state.view,
      startService: async (fence, isActive, onReplaced) =>
        this.serve(fence, { isActive, onReplaced }),
      startReading: () => {
        this.createDomain(() => closedFence, { isActive: () => false });
        current.isReadOnly = true;
        return { close: transport.begin('active') };
      },
    });
  }

  /** The process is ready at once. The replica can become active when the store answers. */
  onApplicationBootstrap(): void {
    void this.state.start().then(() => this.activeReplica.start());
  }

  async onApplicationShutdown(): Promise<void> {
    await this.activeReplica.stop();
    await this.state.close();
  }

  private serve(fence: Fence, activation: Activation): { close(): Promise<void> } {
    this.createDomain(fence, activation);
    this.current.isReadOnly = false;
    const stopDomain = startDomain(this.current.domain);
    const { managers, problems, alerts } = this.current;
    managers.start();
    problems.start();
    const endRole = this.transport.begin('active');
    this.state.publisher.start();
    this.isServing = true;
    return {
      close: () => {
        this.isServing = false;
        this.state.publisher.stop();
        problems.stop();
        alerts.stop();
        managers.stop();
        stopDomain();
        return endRole();
      },
    };
  }

  private createDomain(fence: Fence, activation: Activation): void {
    const { config, store, messenger, signer, receivers } = this;
    const tasks = new FailingTasks(time);
    const logger = tasks.withLogger(this.logger);
    const configured = config.joinTokens;
    const joinService = new JoinService({ store, fence, time, ids, signer, configured });
    const { view } = this.state;
    const consensus = config.store === undefined ? messenger : undefined;
    const managers = new Managers({ store, view, consensus, fence, time, logger });
    const options: DomainOptions = {
      config,
      store,
      logger,
      messenger,
      time,
      ids,
      view,
      managers,
      ...activation,
      send: networkCommands(messenger, time),
      program: fenced(agentPrograms(messenger, time), fence),
      admit: (host, context) => joinService.admit(host, context),
      demandDeclares: (host, context) => joinService.demandDeclares(host, context),
    };
    this.current.joinService = joinService;
    this.current.managers = managers;
    const domain = (this.current.domain = domainOf(options, fence));
    const alerts = new Alerts({ store, fence, view, time, logger, managers, receivers });
    this.current.alerts = alerts;
    this.current.problems = new ProblemList({
      alerts,
      domain,
      managers,
      store,
      messenger: this.requests,
      fence,
      time,
      logger,
      failingTasks: () => [...tasks.failures(), ...this.state.tasks.failures()],
      historyFault: () => this.state.historyFault,
    });
  }
}
