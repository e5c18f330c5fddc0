// The container runtime of one simulated host. It starts, stops, replaces and removes containers through the agent's `HostEndpoints`, as the
// plugins do, whether or not a manager answers.

import type { HostEndpoints } from '@skein/agent';
import { elapsed, type Time } from '@skein/basics';
import { SkeinError } from '@skein/contracts';
import { cniIdStart } from '@skein/share';
import type { Random } from '../random';
import { services, tiers } from '../system/attach-options';
import type { Host } from '../system/host';

export interface Container {
  readonly name: string;
  readonly host: Host;
  readonly networkId: string;
  readonly service: string;
  /** A label that rules use. It may change when the container is created again. */
  tier: string;
  isHealthy: boolean;
  /** It has a restart policy, and nobody has stopped it. */
  isWanted: boolean;
  /** From the start of a start until the agent has taken the stop. */
  run: Run | undefined;
  /** Its addresses at its last start, and when that was. */
  last: { readonly addresses: readonly string[]; readonly atMs: number } | undefined;
}

export interface Run {
  readonly id: string;
  readonly sandbox: string;
  state: 'starting' | 'running' | 'ended';
  addresses: readonly string[];
  /** What the agent has been told. */
  isToldHealthy?: boolean | undefined;
}

export interface RuntimeObserver {
  started(container: Container, isGuess: boolean): void;
  refused(container: Container, error: SkeinError): void;
  /** Something has changed that other hosts need time to learn. */
  changed(host: Host): void;
  said(line: string): void;
}

interface RuntimeOptions {
  readonly host: Host;
  /** Runs on while the agent is away. */
  readonly time: Time;
  readonly random: Random;
  readonly networks: readonly string[];
  readonly meanThinkMs: number;
  readonly observer: RuntimeObserver;
}

const maxContainers = 4;
const callLimitMs = 9_000;
const roundMs = 250;
const agentEnded = new SkeinError('unavailable', 'The agent has ended');

export class Runtime {
  readonly containers: Container[] = [];
  /** Whether users change containers. */
  isBusy = true;
  /** No container starts until the next boot. */
  isShuttingDown = false;
  private made = 0;
  private starts = 0;

  constructor(private readonly options: RuntimeOptions) {}

  /** One call at a time. */
  async work(): Promise<void> {
    const { host, time, random, meanThinkMs } = this.options;
    for (;;) {
      await elapsed(time, roundMs);
      if (host.agent === null) continue;
      if (this.isBusy && random.chance(roundMs / meanThinkMs)) this.changeSomething();
      await this.catchUp(host.agent.endpoints).catch((thrown: unknown) => {
        if (!(thrown instanceof SkeinError)) throw thrown;
      });
    }
  }

  /** Unless the runtime forgets the runs, it tells the agent as soon as it can. */
  endAll(isForgotten: boolean): void {
    for (const container of this.containers) {
      this.end(container);
      if (isForgotten) container.run = undefined;
    }
  }

  describeAgain(isMeant: (run: Run) => boolean = () => true): void {
    for (const { run } of this.containers) if (run && isMeant(run)) run.isToldHealthy = undefined;
  }

  private changeSomething(): void {
    const { host, random, networks, observer } = this.options;
    const isFull = this.containers.length >= maxContainers;
    if (this.containers.length === 0 || (!isFull && random.chance(0.4))) {
      const name = `${host.id}-c${(this.made += 1)}`;
      const kind = {
        networkId: random.pick(networks),
        service: random.pick(services),
        tier: random.pick(tiers),
      };
      const state = { isHealthy: true, isWanted: true, run: undefined, last: undefined };
      return void this.containers.push({ name, host, ...kind, ...state });
    }
    const container = random.pick(this.containers);
    const change = random.pick([
      'crash',
      'crash',
      'recreate',
      'stop',
      'start',
      'start',
      'health',
      'remove',
    ]);
    observer.said(`${container.name}: ${change}`);
    observer.changed(host);
    if (change === 'health') container.isHealthy = !container.isHealthy;
    else if (change === 'start') container.isWanted = true;
    else this.end(container);
    if (change === 'recreate') container.tier = random.pick(tiers);
    if (change === 'stop') container.isWanted = false;
    if (change === 'remove') this.containers.splice(this.containers.indexOf(container), 1);
  }

  private end({ run }: Container): void {
    const { kernel } = this.options.host;
    if (run === undefined) return;
    run.state = 'ended';
    if (kernel.sandboxes.has(run.sandbox)) kernel.closeSandbox(run.sandbox);
  }

  private async catchUp(endpoints: HostEndpoints): Promise<void> {
    await this.sweep(endpoints);
    for (const container of [...this.containers]) {
      const { run, networkId: network } = container;
      if (run?.state === 'ended') {
        await this.call(endpoints.detach({ endpointId: run.id, network, waitMs: 0 })).catch(
          ignoreRefusal,
        );
        container.run = undefined;
      } else if (run?.state === 'running' && run.isToldHealthy !== container.isHealthy)
        await this.describe(endpoints, container, run);
      if (container.run === undefined && container.isWanted && !this.isShuttingDown)
        await this.start(endpoints, container);
    }
  }

  /** Detaches endpoints without a container, and releases the addresses of removed containers. */
  private async sweep(endpoints: HostEndpoints): Promise<void> {
    const { host } = this.options;
    const used = new Set(this.containers.map(({ run }) => run?.id));
    const names = new Set(this.containers.flatMap(({ name }) => name));
    for (const { id, host: owner, networkId: network } of endpoints.side.share().endpoints) {
      if (owner === host.id && id.startsWith(cniIdStart) && !used.has(id))
        await this.call(endpoints.tryDetach(id, network));
    }
    for (const { id, container, networkId } of endpoints.stopped) {
      const runsElsewhere = this.containers.some(
        (each) =>
          each.name === container?.name &&
          each.networkId === networkId &&
          each.run?.state === 'running',
      );
      if (!names.has(container?.name ?? '') || runsElsewhere) void endpoints.releaseKept(id);
    }
    // An operator has taken its endpoint away, and replaces the container.
    for (const container of this.containers) {
      const isLost =
        endpoints.side.isShareKnown() && !endpoints.side.committed(container.run?.id ?? '');
      if (container.run?.state === 'running' && isLost && !this.isBusy) this.end(container);
    }
  }

  private async start(endpoints: HostEndpoints, container: Container): Promise<void> {
    const { host, time, random, observer } = this.options;
    const { name, networkId: network } = container;
    const id = `${cniIdStart}${name}-${(this.starts += 1)}`;
    const run: Run = { id, sandbox: `/run/netns/${id}`, state: 'starting', addresses: [] };
    const known = { name, isListed: true };
    // Like a Docker engine that starts its containers at a boot, and answers no request meanwhile.
    const isGuess = endpoints.hasRun(network, [known]) && random.chance(0.3);
    const mac = [
      '02',
      '00',
      ...Array.from({ length: 4 }, () => random.between(16, 255).toString(16)),
    ].join(':');
    const request = {
      endpointId: id,
      network,
      mac,
      isGuess,
      container: { runtime: 'podman', id: name } as const,
      sandbox: { netns: run.sandbox },
      ...(!isGuess && { containers: [known] }),
    };
    const endMs = time.monotonicMs() + callLimitMs;
    const limit = { remainingMs: () => endMs - time.monotonicMs() };
    container.run = run;
    host.kernel.openSandbox(run.sandbox);
    observer.changed(host);
    try {
      run.addresses = (
        await this.call(endpoints.attach({ ...request, name: id }, limit))
      ).addresses;
      await this.call(endpoints.waitUntilPlugged(request, limit));
      if (run.state !== 'starting') return;
      endpoints.name(id, known);
      run.state = 'running';
      observer.started(container, isGuess);
      container.last = { addresses: run.addresses, atMs: time.monotonicMs() };
    } catch (thrown) {
      if (!(thrown instanceof SkeinError)) throw thrown;
      if (thrown !== agentEnded && run.state === 'starting') observer.refused(container, thrown);
      this.end(container);
      if (thrown === agentEnded) throw thrown;
      return;
    }
    await this.describe(endpoints, container, run);
  }

  private async describe(endpoints: HostEndpoints, container: Container, run: Run): Promise<void> {
    const { name, host, networkId: network, service, tier, isHealthy } = container;
    // As with one Compose project on all hosts, their containers have the same names.
    const said = {
      name: name.replace(`${host.id}-`, ''),
      service,
      labels: { tier },
      readiness: isHealthy ? 'ready' : 'unhealthy',
    } as const;
    this.options.observer.changed(host);
    await this.call(endpoints.describe({ host: host.id, network, endpointId: run.id, ...said }));
    run.isToldHealthy = isHealthy;
  }

  /** A call of an agent that ends is never answered. */
  private async call<Result>(answer: Promise<Result>): Promise<Result> {
    const { host, time } = this.options;
    const { life } = host.place;
    let isAnswered = false;
    const ended = async (): Promise<never> => {
      while (!isAnswered && host.place.life === life) await elapsed(time, roundMs);
      throw agentEnded;
    };
    const result = await Promise.race([answer, ended()]).finally(() => (isAnswered = true));
    if (host.place.life !== life) throw agentEnded;
    return result;
  }
}

function ignoreRefusal(thrown: unknown): void {
  if (thrown === agentEnded || !(thrown instanceof SkeinError)) throw thrown;
}
