// One replica of the registry: the production classes, assembled as in the service, with simulated messages.

import {
  attachOwnContract,
  createEndpointsContract,
  deleteEndpointContract,
  detachOwnContract,
  drainHostContract,
  heartbeatContract,
  readmitHostContract,
  registerHostContract,
  removeHostContract,
  type Compare,
  type Contract,
} from '@skein/contracts';
import { silentLogger, type Conversations, type Handler, type Serving } from '@skein/messaging';
import {
  agentPrograms,
  domainOf,
  fenced,
  FreshView,
  networkCommands,
  ActiveReplica,
  startDomain,
  StoreFollower,
  type Domain,
  type Program,
} from '@skein/registry';
import type { Store } from '@skein/store-client';
import type { Time } from '@skein/basics';
import type { Random } from '../random';
import type { FencedCommit } from './checkers/activations';
import type { AttachAnswer } from './checkers/reachability';
import { withTransactions } from './store-wrap';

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
  /** Lets planted faults change parts. */
  readonly alter: (parts: RegistryAlterations) => RegistryAlterations;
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
  domain: Domain | null = null;
  private readonly follower: StoreFollower;
  private readonly activeReplica: ActiveReplica;

  constructor(private readonly options: RegistryOptions) {
    const { store, time, name: replicaId, ttlMs } = options;
    const parts = { store, time, logger: silentLogger };
    const view = new FreshView(parts);
    this.view = view;
    this.follower = new StoreFollower(parts, {
      onState: (revision, kvs) => view.reset(revision, kvs),
      onEvents: (revisions) => view.advance(revisions),
      onProgress: (revision) => view.progress(revision),
      resumeAt: () => undefined,
      onGap: () => undefined,
    });
    this.activeReplica = new ActiveReplica({
      ...parts,
      replicaId,
      ttlMs,
      reached: (...given) => view.reached(...given),
      startService: (fence, isActive) => this.startService(fence, isActive),
    });
  }

  start(): void {
    void this.follower.start().then(() => this.activeReplica.start());
  }

  private async startService(
    fence: () => Compare,
    isActive: () => boolean,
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
        config: { holdDownMs },
        messenger,
        logger: silentLogger,
        store: noting(altered.store, fence, options.onCommitted),
        view,
        send: networkCommands(messenger, time),
        program: altered.program,
        time,
        ids,
        isActive,
      },
      altered.fence,
    );
    this.domain = domain;
    const end = startDomain(domain);
    if (!options.isSweeping) domain.addressRelease.stop();
    const servings = this.serve(domain);
    return {
      close: async () => {
        end();
        for (const serving of servings) void serving.stop();
        this.domain = null;
      },
    };
  }

  private serve(domain: Domain): Serving[] {
    const { registry, attachments, detachments, ownEndpoints, removal, queries } = domain;
    const { messenger, onAttached } = this.options;
    const servings: Serving[] = [];
    const serve = <C extends Contract>(contract: C, handler: Handler<C>): void =>
      void servings.push(messenger.serve(contract, handler));
    serve(registerHostContract, (request, context) => registry.register(request, context));
    serve(heartbeatContract, (request) => registry.heartbeat(request));
    serve(createEndpointsContract, async (request, context) => {
      const { endpoints, ...attached } = await attachments.create(request, context);
      onAttached({ endpoints, ...attached });
      return { ...attached, endpoints: endpoints.map((each) => queries.endpoint(each)) };
    });
    serve(attachOwnContract, async (request, context) => {
      const { endpoint, ...programmed } = await ownEndpoints.attach(request, context);
      onAttached({ endpoints: [endpoint], revision: endpoint.revision, ...programmed });
      return { ...programmed, endpoint: queries.endpoint(endpoint) };
    });
    serve(detachOwnContract, (request, context) => ownEndpoints.detach(request, context));
    serve(deleteEndpointContract, (request, context) => detachments.delete(request, context));
    serve(removeHostContract, ({ host }, context) => removal.remove(host, context));
    serve(readmitHostContract, ({ host }, context) => removal.readmit(host, context));
    serve(drainHostContract, async (request, context) => {
      const host = await registry.drain(request, context);
      return { host: queries.host(host), remaining: await removal.preview(host.id, context) };
    });
    return servings;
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
