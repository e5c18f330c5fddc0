// Keeps the networks of one runtime in line with the cluster, as network-plan.ts decides, and tells
// the registry which networks of Compose the runtime still has.

import type { AgentEvent, Part, TimeLimit } from '@skein/agent';
import { elapsed, Rounds } from '@skein/basics';
import { goesWithLastUser, SkeinError, withRetry, type EnrolledNetwork } from '@skein/contracts';
import type { Report } from '@skein/problems';
import type { Needs } from '../../needs';
import { titleOf, type RuntimeName } from '../runtime';
import type { TaskErrors } from '../task-errors';
import type { Enrolment } from './enrolment';
import { hiddenNetworkProblems } from './hidden-networks';
import { planNetworks, standsFor, type RuntimeNetwork } from './network-plan';
import type { ComposeNetwork, UsedNetworks } from './used-networks';

/** The networks of a runtime, as an adapter. */
export interface RuntimeNetworks {
  readonly runtime: RuntimeName;
  /** What the agent may do with them now. */
  access(): 'none' | 'read' | 'write';
  /** Whether the runtime can get a network now. If not, it gets its networks when it can. */
  isRunning(): Promise<boolean>;
  /** Comes before each pass. Docker replaces the networks that users have created. */
  prepare?(): Promise<void>;
  /** Containers wait for the next `prepare`, so the pass must end. */
  readonly isAwaited?: boolean;
  list(): Promise<RuntimeNetwork[]>;
  create(network: EnrolledNetwork): Promise<void>;
  remove(network: RuntimeNetwork): Promise<void>;
  /** Returns the steps that only this runtime needs for these networks, after the last `list`. */
  ownSteps?(lasting: readonly EnrolledNetwork[]): NetworkStep[];
  /** Returns a function that tells whether the runtime has a network of Compose now. */
  usage(): (network: ComposeNetwork) => boolean;
}

export interface NetworkStep {
  /** The runtime's name for the network. */
  readonly name: string;
  readonly creates: boolean;
  readonly reason: string;
  run(): Promise<void>;
}

export interface NetworkSyncOptions extends Needs<'hostId' | 'time' | 'logger'> {
  readonly networks: RuntimeNetworks;
  readonly enrolment: Enrolment;
  readonly used: UsedNetworks;
  readonly errors: TaskErrors;
}

const awaitPauses = { from: 50, to: 1_000 };

export class NetworkSync implements Part {
  readonly #passes: Rounds;
  #problems: readonly Report[] = [];
  /** The tasks of the last pass. */
  #tasks: readonly string[] = [];

  constructor(private readonly options: NetworkSyncOptions) {
    this.#passes = new Rounds(
      () => options.errors.attempt('networks', () => this.#pass()),
      options,
    );
  }

  event({ kind }: AgentEvent): void {
    if (kind === 'storeRestored') this.options.used.reportAgain();
  }

  problems(): readonly Report[] {
    return this.#problems;
  }

  stop(): void {
    void this.#passes.stop();
  }

  /** Starts a pass, or another one after the one that is running. Never rejects. */
  sync(): Promise<void> {
    return this.#passes.run();
  }

  /** Resolves when the runtime has the network, or if it does not run. Rejects with the reason. */
  awaitNetwork(networkId: string, limit: TimeLimit): Promise<void> {
    return withRetry(() => this.#demandNetwork(networkId), {
      mayRepeat: ({ code }) => !this.#passes.isStopped && code !== 'network_name_taken',
      pause: (ms) => elapsed(this.options.time, ms),
      pauses: awaitPauses,
      remainingMs: () => limit.remainingMs(),
    });
  }

  async #demandNetwork(networkId: string): Promise<void> {
    const { networks, enrolment, errors } = this.options;
    if (!(await networks.isRunning())) return;
    const find = (): EnrolledNetwork | undefined =>
      enrolment.networks?.find(({ id }) => id === networkId);
    if (find() === undefined) await enrolment.refresh();
    const network = find();
    if (network === undefined)
      throw new SkeinError('unavailable', 'its agent does not know the network yet');
    await this.sync();
    const found = await networks.list();
    const lacks = `${titleOf[networks.runtime]} lacks the network`;
    const { name } = this.#stepsFor([network], found).find(({ creates }) => creates) ?? {};
    if (name !== undefined) {
      const error = errors.errorOf(`network ${name}`) ?? 'it is not created yet';
      throw new SkeinError('unavailable', `${lacks} ${name}: ${error}`);
    }
    if (goesWithLastUser(network) || found.some((own) => standsFor(own, network))) return;
    const reason = 'it has another network of that name. Remove that one, or choose another name';
    throw new SkeinError('network_name_taken', `${lacks} ${network.name}: ${reason}`);
  }

  async #pass(): Promise<void> {
    const { networks, enrolment, used, errors } = this.options;
    if (networks.access() === 'none') return;
    enrolment.isWanted = true;
    await networks.prepare?.();
    const found = await networks.list();
    if (networks.access() === 'write' && enrolment.networks !== null)
      await this.#update(enrolment.networks, found);
    const report = (): Promise<void> => used.report(networks.usage());
    await errors.attempt('used networks', () => used.mutex.pass(report));
  }

  async #update(enrolled: readonly EnrolledNetwork[], found: RuntimeNetwork[]): Promise<void> {
    const { hostId, networks, errors, logger } = this.options;
    const { runtime } = networks;
    const foreign = found.flatMap(({ name, hasSkeinDriver }) => (hasSkeinDriver ? [] : name));
    this.#problems = hiddenNetworkProblems(enrolled, new Set(foreign), { hostId, runtime });
    const steps = this.#stepsFor(enrolled, found);
    const tasks = steps.map(({ name }) => `network ${name}`);
    for (const task of this.#tasks) if (!tasks.includes(task)) errors.succeeded(task);
    this.#tasks = tasks;
    for (const step of steps) {
      if (networks.isAwaited === true || this.#passes.isStopped) return;
      await errors.attempt(`network ${step.name}`, async () => {
        await step.run();
        const facts = { network: step.name, reason: step.reason };
        logger.info(facts, `changed a network of ${titleOf[runtime]}`);
      });
    }
  }

  #stepsFor(enrolled: readonly EnrolledNetwork[], found: readonly RuntimeNetwork[]): NetworkStep[] {
    const { networks } = this.options;
    const planned = planNetworks(enrolled, found).map(({ remove, create, reason }) => ({
      name: (create ?? remove)?.name ?? '',
      creates: create !== undefined,
      reason,
      run: async (): Promise<void> => {
        if (remove !== undefined) await networks.remove(remove);
        if (create !== undefined) await networks.create(create);
      },
    }));
    const lasting = enrolled.filter((network) => !goesWithLastUser(network));
    return [...planned, ...(networks.ownSteps?.(lasting) ?? [])];
  }
}
