// The users of one host's engine. They run random commands, often several at the same time, whether
// or not a manager or the agent answers.

import { elapsed, type Time } from '@skein/basics';
import type { Random } from '../random';
import { services, tiers } from '../system/attach-options';
import type { Container } from './docker/container';
import type { Engine } from './docker/engine';

interface UsersOptions {
  readonly engine: Engine;
  /** The number of the host, from 1 to 4. */
  readonly index: number;
  readonly maxContainers: number;
  readonly time: Time;
  readonly random: Random;
}

const commands = [
  'crash',
  'crash',
  'restart',
  'recreate',
  'stop',
  'start',
  'start',
  'health',
  'remove',
] as const;
const fixedAddressesOfHost = 2;

export class Users {
  private isStopped = false;
  private made = 0;

  constructor(private readonly options: UsersOptions) {}

  async work(): Promise<void> {
    const { engine, time, random, maxContainers } = this.options;
    const meanThinkMs = random.pick([4_000, 12_000]);
    while (engine.containers.length < maxContainers - 1) this.run();
    for (;;) {
      await elapsed(time, random.duration(meanThinkMs));
      if (this.isStopped) return;
      if (engine.state !== 'up') continue;
      const chosen = random.shuffle(engine.containers).slice(0, random.pick([1, 1, 3]));
      for (const container of chosen) void this.change(container);
      if (engine.containers.length < maxContainers && random.chance(0.4)) this.run();
    }
  }

  stop(): void {
    this.isStopped = true;
  }

  /** As with one Compose project on all hosts, their containers have the same names. */
  private run(): void {
    const { engine, random, index, maxContainers } = this.options;
    this.made += 1;
    // The second network is small. The third is fenced, and starts nothing without a manager.
    const networkId = random.chance(1.5 / maxContainers) ? 'n2' : 'n1';
    const hasFixedAddress =
      networkId === 'n1' && this.made <= fixedAddressesOfHost && random.chance(0.4);
    const container = engine.create({
      name: `c${this.made}`,
      networkId,
      service: random.pick(services),
      labels: { tier: random.pick(tiers) },
      ...(random.chance(0.3) && { mac: `02:00:00:00:0${index}:${(16 + this.made).toString(16)}` }),
      ...(hasFixedAddress && {
        address: `10.1.0.${44 + index * fixedAddressesOfHost + this.made}`,
      }),
    });
    void engine.start(container);
  }

  private async change(container: Container): Promise<void> {
    const { engine, random } = this.options;
    const command = random.pick(commands);
    if (command === 'health') return engine.setHealth(container, !container.isHealthy);
    if (command !== 'recreate') return engine[command](container);
    return engine.recreate(container, { ...container.spec, labels: { tier: random.pick(tiers) } });
  }
}
