// One replica of the registry: the production controllers and classes, assembled as in the service, with simulated messages.

import {
  attachOwnContract,
  createEndpointsContract,
  type Compare,
  type Contract,
  type ReplyOf,
} from '@skein/contracts';
import { silentLogger, type Conversations } from '@skein/messaging';
import {
  agentPrograms,
  domainOf,
  fenced,
  FreshView,
  Managers,
  networkCommands,
  ActiveReplica,
  startDomain,
  StoreFollower,
  type Program,
} from '@skein/registry';
import { ServiceTransport } from '@skein/service-boot';
import type { Store } from '@skein/store-client';
import type { Time } from '@skein/basics';
import { RegistryEndpointsController } from '../../../../apps/registry/src/controllers/endpoints.controller';
import { RegistryHostsController } from '../../../../apps/registry/src/controllers/hosts.controller';
import type { Random } from '../random';
import { serveControllers } from '../serve-controllers';
import type { FencedCommit } from './checkers/activations';
import type { AttachAnswer } from './checkers/reachability';
import { withTransactions } from './store-wrap';

/** How long an implied service keeps its addresses without backends: short enough for some to expire in a run. */
const serviceKeepMs = 5_000;

export interface RegistryOptions {
  readonly name: string;
  readonly store: Store;
  readonly messenger: Conversations;
  /** Sends shares to agents. */
  readonly pushes: Conversations;
  readonly time: Time;
  readonly random: Random;
  readonly ttlMs: number;
  readonly holdDownMs: number;
  /** Lets planted faults change dependencies. */
  readonly alter: (dependencies: RegistryAlterations) => RegistryAlterations;
  /** False for the planted fault `sweep-off`. */
  readonly isSweeping: boolean;
  /** Called right before an attach is answered. */
  readonly onAttached: (answer: AttachAnswer) => void;
  readonly onCommitted: (commit: FencedCommit) => void;
}

export interface RegistryAlterations {
  readonly fence: () => Compare;
  readonly store: Store;
  readonly program: Program;
}

export class RegistryReplica {
  readonly view: FreshView;
  isServing = false;
  /** Without a join service, since simulated hosts need no credentials. */
  private readonly current = { isReadOnly: false } as ConstructorParameters<
    typeof RegistryHostsController
  >[0];
  private readonly transport: ServiceTransport;
  private readonly follower: StoreFollower;
  private readonly activeReplica: ActiveReplica;

  constructor(private readonly options: RegistryOptions) {
    const { store, time, name: replicaId, ttlMs } = options;
    const dependencies = { store, time, logger: silentLogger };
    const view = new FreshView(dependencies);
    this.view = view;
    this.transport = new ServiceTransport(options.messenger);
    const controllers = [
      new RegistryEndpointsController(this.current),
      new RegistryHostsController(this.current),
    ];
    serveControllers(this.transport, controllers, (handle, contract) =>
      this.observe(handle, contract),
    );
    this.follower = new StoreFollower(dependencies, {
      onState: (revision, kvs) => view.reset(revision, kvs),
      onEvents: (revisions) => view.advance(revisions),
      onProgress: (revision) => view.progress(revision),
      resumeAt: () => undefined,
      onGap: () => undefined,
    });
    this.activeReplica = new ActiveReplica({
      ...dependencies,
      replicaId,
      ttlMs,
      view,
      startService: (...given) => this.startService(...given),
    });
  }

  start(): void {
    void this.follower.start().then(() => this.activeReplica.start());
  }

  private async startService(
    fence: () => Compare,
    isActive: () => boolean,
    onReplaced: (reason: string) => void,
  ): Promise<{ close(): Promise<void> }> {
    const { options, view } = this;
    const { store, messenger, pushes, time, random, holdDownMs } = options;
    const altered = options.alter({
      fence,
      store,
      program: fenced(agentPrograms(pushes, time), fence),
    });
    const ids = { id: () => letters(random) };
    const domain = domainOf(
      {
        config: { holdDownMs, serviceKeepMs },
        messenger,
        logger: silentLogger,
        store: noting(altered.store, fence, options.onCommitted),
        view,
        send: networkCommands(messenger, time),
        program: altered.program,
        time,
        ids,
        isActive,
        onReplaced,
      },
      altered.fence,
    );
    this.current.domain = domain;
    // Not started: simulated managers are set up by hand, so there is no list of them.
    const dependencies = { store, view, fence, time, logger: silentLogger };
    this.current.managers = new Managers({ ...dependencies, consensus: undefined });
    this.isServing = true;
    const end = startDomain(domain);
    if (!options.isSweeping) domain.addressRelease.stop();
    const endRole = this.transport.begin('active');
    return {
      close: () => {
        this.isServing = false;
        end();
        return endRole();
      },
    };
  }

  /** Reports the replies to attaches. */
  private async observe(handle: () => unknown, contract: Contract): Promise<unknown> {
    const reply = await handle();
    if (contract === createEndpointsContract) {
      this.options.onAttached(reply as ReplyOf<typeof createEndpointsContract>);
    } else if (contract === attachOwnContract) {
      const { endpoint, ...programmed } = reply as ReplyOf<typeof attachOwnContract>;
      this.options.onAttached({
        endpoints: [endpoint],
        revision: endpoint.revision,
        ...programmed,
      });
    }
    return reply;
  }
}

/** Reports each transaction that has written something. */
function noting(
  store: Store,
  fence: () => Compare,
  onCommitted: (commit: FencedCommit) => void,
): Store {
  return withTransactions(store, async (request, options) => {
    const reply = await store.txn(request, options);
    const { key, value } = fence();
    const isWritten = request.success?.some(({ type }) => type !== 'range') === true;
    if (reply.succeeded && isWritten) {
      onCommitted({ key, fencing: Number(value), revision: reply.revision });
    }
    return reply;
  });
}

function letters(random: Random): string {
  return Array.from({ length: 12 }, () => random.int(36).toString(36)).join('');
}
