// The owner of the networks: changes their options, adds subnets, and publishes and unpublishes ports, while containers come and go.
// Many requests are refused, and none is repeated.

import { elapsed, type Time } from '@skein/basics';
import {
  addSubnetContract,
  publishPortsContract,
  rotateHostKeysContract,
  SkeinError,
  unpublishPortsContract,
  updateNetworkContract,
  type NetworkChange,
} from '@skein/contracts';
import type { Conversations } from '@skein/messaging';
import type { Random } from '../random';
import { services } from './attach-options';
import { laterSubnets, networks } from './networks';

export interface NetworkOwnerOptions {
  readonly time: Time;
  readonly messenger: Conversations;
  readonly random: Random;
  /** It also turns encryption on and off, and rotates keys. */
  readonly encrypts: boolean;
  readonly meanThinkMs?: number;
  readonly said: (line: string) => void;
  readonly onFailure: (message: string) => void;
  readonly moreChanges?: readonly NetworkChange[];
}

export const usualThinkMs = 1_500;
const asking = { retryUnavailable: true };

/** Few, so that services ask for the same ones. */
const ports = ['8080:80', '8081:80', '8080-8082:80-82', '8080:53/udp', '9090:90'];

const usualChanges: readonly NetworkChange[] = [
  { services: 'vip' },
  { services: 'vip', mtu: 1_380 },
  { services: 'dns' },
  { outbound: true },
  { hostAccess: true },
  { outbound: false, hostAccess: false, mtu: null },
];

export class NetworkOwner {
  private isStopped = false;
  private subnets = 0;

  constructor(private readonly options: NetworkOwnerOptions) {}

  async work(): Promise<void> {
    const { time, random, meanThinkMs = usualThinkMs } = this.options;
    for (;;) {
      await elapsed(time, random.duration(meanThinkMs));
      if (this.isStopped) return;
      // Without waiting for the answer, so that requests overlap.
      void this.changeSomething();
      if (this.options.encrypts) void this.changeEncryption();
    }
  }

  stop(): void {
    this.isStopped = true;
  }

  async addSubnet(): Promise<void> {
    const later = laterSubnets[this.subnets++ % laterSubnets.length];
    if (later === undefined) return;
    const request = { network: later.networkId, subnet: { cidr: later.cidr } };
    await this.note(request, this.options.messenger.request(addSubnetContract, request, asking));
  }

  private changeSomething(): Promise<void> {
    const { messenger, random } = this.options;
    const network = random.pick(networks).id;
    const service = random.pick(services);
    switch (random.pick(['update', 'publish', 'publish', 'unpublish'] as const)) {
      case 'update': {
        const request = {
          network,
          change: random.pick([...usualChanges, ...(this.options.moreChanges ?? [])]),
        };
        return this.note(request, messenger.request(updateNetworkContract, request, asking));
      }
      case 'publish': {
        const hosts = random.chance(0.4) ? { hosts: { zone: 'even' } } : {};
        const request = { network, service, ports: [random.pick(ports)], ...hosts };
        return this.note(request, messenger.request(publishPortsContract, request, asking));
      }
      case 'unpublish': {
        const request = { network, service, ports: 'all' as const };
        return this.note(request, messenger.request(unpublishPortsContract, request, asking));
      }
    }
  }

  private changeEncryption(): Promise<void> {
    const { messenger, random } = this.options;
    if (random.chance(0.3))
      return this.note({}, messenger.request(rotateHostKeysContract, {}, asking));
    const request = {
      network: random.pick(networks).id,
      change: { encrypted: random.chance(0.7) },
    };
    return this.note(request, messenger.request(updateNetworkContract, request, asking));
  }

  private async note(request: object, reply: Promise<unknown>): Promise<void> {
    const refusal = await reply.then(
      () => undefined,
      (thrown: unknown) => SkeinError.from(thrown),
    );
    this.options.said(`change ${JSON.stringify(request)}: ${refusal?.code ?? 'done'}`);
    if (refusal?.code === 'internal') this.options.onFailure(refusal.message);
  }
}
