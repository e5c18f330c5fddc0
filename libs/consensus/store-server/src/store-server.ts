// Serves the clients of the store while this replica leads: passes their requests to the replica's core, and sends committed changes to
// watches. A write is answered when a majority of managers has it on disk.

import {
  alarmsContract,
  batchContract,
  batchedContracts,
  clearAlarmContract,
  closeWatchContract,
  compactContract,
  deleteContract,
  grantLeaseContract,
  historyContract,
  keepAliveContract,
  leasesContract,
  leaseTimeToLiveContract,
  putContract,
  rangeContract,
  revokeLeaseContract,
  setSettingsContract,
  settingsContract,
  transactionContract,
  watchContract,
  watchProgressContract,
  type Contract,
  type ReplyOf,
} from '@skein/contracts';
import type { Handler } from '@skein/messaging';
import type { ReplicaCore } from '@skein/replica';
import type { ReplyByType, StoreRequest } from '@skein/store';
import { answerOf, readAt } from './answers';
import { BatchHandler } from './batch-handler';
import { historyOf } from './key-history';
import { demandUsersLease, demandUsersLeases, ownerOf } from './own-leases';
import { renewWithinMs, Watches, type Delivery, type WatchLimits } from './watches';

export interface Endpoint {
  readonly contract: Contract;
  readonly handler: Handler<Contract>;
}

export interface StoreServerPorts {
  readonly core: () => ReplicaCore;
  readonly monotonicMs: () => number;
  /** Calls back once everything that is ready has run. */
  readonly soon: (run: () => void) => void;
  /** Returns a function that stops serving the endpoint. */
  readonly serve: (endpoint: Endpoint) => () => void;
  readonly publish: (delivery: Delivery) => void;
  /** Default: limits that fit the default configuration of NATS servers. */
  readonly watchLimits?: WatchLimits | undefined;
}

export class StoreServer {
  private readonly watches: Watches;
  private stops: (() => void)[] = [];
  private isServing = false;

  constructor(private readonly ports: StoreServerPorts) {
    this.watches = new Watches(() => ports.core().store, ports.watchLimits);
  }

  start(): void {
    this.stop();
    this.isServing = true;
    const { core, monotonicMs, soon, serve } = this.ports;
    const deliverSoon = (): void => soon(() => this.tick(monotonicMs()));
    const { watches } = this;
    const endpoints = storeEndpoints({ core: core(), watches, monotonicMs, deliverSoon });
    this.stops = endpoints.map(serve);
  }

  stop(): void {
    this.isServing = false;
    this.forgetWatches();
    for (const stop of this.stops.splice(0)) stop();
  }

  /** A snapshot replaced the store: clients must open their watches again. */
  forgetWatches(): void {
    this.watches.clear();
  }

  /** Sends what was committed since the last call. */
  deliver(): void {
    if (!this.isServing) return;
    const { monotonicMs, publish } = this.ports;
    for (const delivery of this.watches.deliveries(monotonicMs())) publish(delivery);
  }

  /** Call regularly: sends progress to idle watches and closes those that are not renewed. */
  tick(nowMs: number): void {
    if (!this.isServing) return;
    this.deliver();
    for (const delivery of this.watches.progress(nowMs)) this.ports.publish(delivery);
  }
}

interface EndpointPorts {
  readonly core: ReplicaCore;
  readonly watches: Watches;
  readonly monotonicMs: () => number;
  /** Call this when a watch may have events to send. */
  readonly deliverSoon: () => void;
}

function storeEndpoints(ports: EndpointPorts): Endpoint[] {
  const endpoints: Endpoint[] = [];
  const batches = new BatchHandler();
  const batched = new Set<Contract>(Object.values(batchedContracts));
  const serve: Serve = (contract, handler) => {
    if (batched.has(contract)) batches.answeredBy(contract, handler);
    endpoints.push({ contract, handler: handler as unknown as Handler<Contract> });
  };
  keyEndpoints(serve, ports);
  leaseEndpoints(serve, ports);
  watchEndpoints(serve, ports);
  upkeepEndpoints(serve, ports);
  serve(batchContract, (batch, context) => batches.answer(batch, context));
  return endpoints;
}

type Serve = <C extends Contract>(contract: C, handler: Handler<C>) => void;

function keyEndpoints(serve: Serve, { core }: EndpointPorts): void {
  serve(rangeContract, (request) => readAt(core, request));
  serve(putContract, (request, context) => {
    const put = { type: 'put' as const, ...request };
    demandUsersLeases(core.store, [put], context);
    return write(core, put);
  });
  serve(deleteContract, (request) => write(core, { type: 'delete', ...request }));
  serve(transactionContract, (request, context) => {
    const transaction = { type: 'txn' as const, ...request };
    demandUsersLeases(core.store, [transaction], context);
    return write(core, transaction);
  });
  serve(historyContract, async (request) => {
    await answerOf((answer) => core.read('linearizable', {}, answer));
    return historyOf(core.store, request);
  });
}

function leaseEndpoints(serve: Serve, { core }: EndpointPorts): void {
  serve(grantLeaseContract, (request, context) => {
    demandUsersLease(core.store, request.lease, context);
    return write(core, { type: 'grantLease', ...request });
  });
  serve(revokeLeaseContract, (request, context) => {
    demandUsersLease(core.store, request.lease, context);
    return write(core, { type: 'revokeLease', ...request });
  });
  serve(keepAliveContract, ({ lease }, context) => {
    demandUsersLease(core.store, lease, context);
    return answerOf((answer) => core.keepAlive(lease, answer));
  });
  serve(leasesContract, async () => {
    const leases = await answerOf<ReplyOf<typeof leasesContract>['leases']>((answer) =>
      core.leases((listed) =>
        answer(
          listed.ok
            ? {
                ok: true,
                reply: listed.reply.map((each) => ({
                  ...each,
                  ...ownerOf(core.store, each.lease),
                })),
              }
            : listed,
        ),
      ),
    );
    return { leases };
  });
  serve(leaseTimeToLiveContract, ({ lease, keys }) =>
    answerOf((answer) =>
      core.leaseTimeToLive(lease, (found) => {
        if (!found.ok) return answer(found);
        const { attached, ...rest } = found.reply;
        const shown = { ...rest, ...ownerOf(core.store, lease) };
        answer({ ok: true, reply: keys === true ? { ...shown, attached } : shown });
      }),
    ),
  );
}

function watchEndpoints(serve: Serve, ports: EndpointPorts): void {
  const { core, watches, monotonicMs, deliverSoon } = ports;
  serve(watchContract, async (request) => {
    await answerOf((answer) => core.confirmLeadership(answer));
    watches.open(request, monotonicMs());
    // Existing events are sent after the reply, so that the client already knows the watch.
    deliverSoon();
    return { revision: core.store.revision, renewWithinMs };
  });
  serve(closeWatchContract, ({ watch }) => {
    watches.close(watch);
    return {};
  });
  serve(watchProgressContract, async ({ watch }) => {
    await answerOf((answer) => core.confirmLeadership(answer));
    watches.askProgress(watch);
    deliverSoon();
    return { revision: core.store.revision };
  });
}

function upkeepEndpoints(serve: Serve, { core }: EndpointPorts): void {
  serve(compactContract, ({ revision }) => write(core, { type: 'compact', revision }));
  serve(alarmsContract, async () => {
    await answerOf((answer) => core.read('linearizable', {}, answer));
    const { revision, alarms, bytes, quotaBytes } = core.store.status;
    return { revision, alarms: alarms.map((alarm) => ({ ...alarm })), bytes, quotaBytes };
  });
  serve(clearAlarmContract, ({ alarm, replica }) =>
    write(core, { type: 'clearAlarm', alarm, ...(replica === undefined ? {} : { replica }) }),
  );
  serve(settingsContract, async () => {
    await answerOf((answer) => core.read('linearizable', {}, answer));
    const { revision, settings } = core.store.status;
    return { ...settings, revision };
  });
  serve(setSettingsContract, (request) => write(core, { type: 'setSettings', ...request }));
}

function write<R extends StoreRequest>(
  core: ReplicaCore,
  request: R,
): Promise<ReplyByType[R['type']]> {
  return answerOf((answer) => core.submit(request, answer as Parameters<typeof core.submit>[1]));
}
