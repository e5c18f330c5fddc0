// The store's service of one simulated manager: the production controller and store server on the simulated network.

import { leaderChangedEvent } from '@skein/contracts';
import type { Conversations } from '@skein/messaging';
import type { ReplicaCore, ReplicaListener } from '@skein/replica';
import { ServiceTransport } from '@skein/service-boot';
import { StoreServer } from '@skein/store-server';
import { StoreController } from '../../../../apps/consensus/src/store.controller';
import type { ClusterReplica } from '../cluster/replica';
import { serveControllers } from '../serve-controllers';
import type { SimulatedNats } from './simulated-nats';
import { simulatedConversations } from './simulated-transport';
import type { Receiver } from '../place';

export interface StoreServiceWorld {
  readonly nats: SimulatedNats;
  /** Must be called when promises may resolve. */
  readonly onRun: () => void;
  readonly watchCharacters: number;
}

export class StoreService {
  private readonly receiver: Receiver;
  private messenger: Conversations | undefined;
  private pending = 0;

  constructor(
    private readonly replica: ClusterReplica,
    private readonly world: StoreServiceWorld,
  ) {
    this.receiver = {
      name: replica.id,
      get life() {
        return replica.life;
      },
      whenAwake: (run) =>
        replica.whenAwake(() => {
          world.onRun();
          run();
        }),
    };
  }

  /** The listener for one life of the replica. */
  listener(): ReplicaListener {
    const { replica, world } = this;
    const { time } = replica;
    const messenger = simulatedConversations(world.nats, { receiver: this.receiver, time });
    this.messenger = messenger;
    this.pending = 0;
    const transport = new ServiceTransport(messenger);
    const server = new StoreServer({
      core: () => replica.core as ReplicaCore,
      monotonicMs: time.monotonicMs,
      soon: time.soon,
      serve: () => transport.begin('leader'),
      publish: ({ deliver, message }) =>
        messenger.publishBytes(deliver, encoder.encode(JSON.stringify(message))),
      watchLimits: { revisionsPerMessage: 50, charactersPerMessage: world.watchCharacters },
    });
    serveControllers(transport, [new StoreController(server)], (handle) => this.call(handle));
    return {
      becameLeader: () => {
        server.start();
        this.announce();
      },
      steppedDown: () => server.stop(),
      caughtUp: () => server.deliver(),
      tick: (nowMs) => server.tick(nowMs),
      roleChanged: () => undefined,
      said: () => undefined,
      storeReplaced: () => server.forgetWatches(),
    };
  }

  /** The replica has made a step, which may have answered a request. */
  stepped(): void {
    if (this.pending > 0) this.world.onRun();
  }

  /** Runs a handler as a step of the replica. */
  private call(handle: () => unknown): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.pending += 1;
      const done = (): void => void (this.pending -= 1);
      this.replica.call('request', () => {
        Promise.resolve(handle()).finally(done).then(resolve, reject);
      });
    });
  }

  private announce(): void {
    const core = this.replica.core as ReplicaCore;
    this.messenger?.publishEvent(leaderChangedEvent, {
      revision: core.store.status.revision,
      at: this.replica.time.wallMs(),
      clusterId: 'simulated',
      leaderId: this.replica.id,
      term: core.status().term,
      replicaId: this.replica.id,
    });
  }
}

const encoder = new TextEncoder();
