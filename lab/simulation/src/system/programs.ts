// Builds the processes of the services: each start creates all objects anew, with a separate store client.

import type { Conversations } from '@skein/messaging';
import type { Store } from '@skein/store-client';
import type { Random } from '../random';
import type { FencedCommit } from './checkers/activations';
import type { AttachAnswer } from './checkers/reachability';
import type { CommittedHistory } from './committed';
import type { SimulatedNats } from './simulated-nats';
import { simulatedConversations } from './simulated-transport';
import { startIpamReplica } from './ipam-replica';
import type { SystemConditions } from './options';
import { Place } from '../place';
import { alterAllocation, alterRegistry, type PlantedSystemFault } from './planted-faults';
import { RegistryReplica } from './registry-replica';
import { Service } from './service';
import type { StoreCluster } from './store-cluster';

/** Small, so that even shares with a few endpoints are sent in chunks. */
const smallPushBytes = 3_072;

export interface ProgramsWorld {
  readonly store: StoreCluster;
  readonly nats: SimulatedNats;
  readonly random: Random;
  readonly conditions: SystemConditions;
  /** A service with all its backends must fit. */
  readonly maxPushBytes?: number;
  readonly planted: PlantedSystemFault | null;
  readonly committed: CommittedHistory;
  readonly onRun: () => void;
  readonly onAttached: (answer: AttachAnswer) => void;
  readonly onCommitted: (commit: FencedCommit) => void;
  readonly onFailure: (message: string) => void;
}

export class Programs {
  constructor(private readonly world: ProgramsWorld) {}

  storeClient(place: Place, messenger: Conversations): Store {
    return this.world.store.client(place, messenger, this.world.random.fork());
  }

  registry(name: string): Service {
    return this.service(name, (place) => this.startRegistry(place));
  }

  ipam(name: string): Service {
    return this.service(name, (place) => this.startIpam(place));
  }

  private service(name: string, make: (place: Place) => () => boolean): Service {
    const { nats, random, onRun } = this.world;
    const place = new Place(name, nats.queue, random.fork(), onRun);
    return new Service(name, place, () => make(place));
  }

  private startRegistry(place: Place): () => boolean {
    const { nats, random, conditions, planted, committed, onRun, onAttached, onCommitted } =
      this.world;
    const program = { receiver: place, time: place.time };
    const messenger = simulatedConversations(nats, program);
    const replica = new RegistryReplica({
      name: place.name,
      store: this.storeClient(place, messenger),
      messenger,
      pushes: simulatedConversations(nats, {
        ...program,
        maxPayloadBytes: this.world.maxPushBytes ?? smallPushBytes,
      }),
      time: place.time,
      random: random.fork(),
      ttlMs: conditions.registryTtlMs,
      holdDownMs: conditions.holdDownMs,
      isSweeping: planted !== 'sweep-off',
      alter: (dependencies) => alterRegistry(planted, dependencies, committed),
      // An answer counts only if the replica can still send it.
      onAttached: (answer) => {
        if (nats.isReachableFrom(place.name)) onAttached(answer);
      },
      onCommitted,
    });
    onRun();
    replica.start();
    return () => replica.isServing;
  }

  private startIpam(place: Place): () => boolean {
    const { nats, conditions, planted, onRun, onCommitted, onFailure } = this.world;
    const program = { receiver: place, time: place.time };
    const messenger = simulatedConversations(nats, program);
    onRun();
    startIpamReplica({
      name: place.name,
      store: this.storeClient(place, messenger),
      messenger,
      time: place.time,
      restMs: conditions.restMs,
      ttlMs: conditions.ipamTtlMs,
      alter: (compare) => alterAllocation(planted, compare),
      onCommitted,
      onFailure,
    });
    return () => true;
  }
}
