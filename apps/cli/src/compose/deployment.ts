// Carries out the plans of the services. Each waits for those that it depends on. New containers
// start side by side, but only one container of the project is replaced at a time.

import { setTimeout as delay } from 'node:timers/promises';
import { Mutex } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import type { Steps } from '../output/steps';
import { hasSucceeded, isServing, placeOf, replicasIn, type Container } from './container';
import type { HostSteps } from './host-steps';
import { isJob, type Model, type Service } from './model';
import type { ServicePlan, Step } from './plan';
import { Readiness, type Expectation } from './readiness';
import type { ProjectHost } from './situation';
import { containersOn } from './survey';

const pauseMs = 300;
/** Without a health check, only an early end shows that a release is broken. */
const watchMs = { started: 1_000, replaced: 3_000 };

interface DeploymentOptions {
  readonly model: Model;
  readonly hosts: readonly ProjectHost[];
  readonly stepsOn: (host: string) => HostSteps;
  readonly progress: Steps;
}

interface Milestones {
  readonly started: PromiseWithResolvers<void>;
  readonly done: PromiseWithResolvers<void>;
}

export class Deployment {
  readonly #replacing = new Mutex();
  /** By host, as last seen. */
  readonly #containers: Map<string, readonly Container[]>;
  readonly #milestones = new Map<string, Milestones>();
  /** After the first failure, no further step begins. */
  #failure: { error: unknown } | undefined;

  constructor(private readonly options: DeploymentOptions) {
    this.#containers = new Map(options.hosts.map(({ id, containers }) => [id, containers]));
  }

  get containers(): Container[] {
    return [...this.#containers.values()].flat();
  }

  /** Invariant (P11): resolves only when all containers of the services are ready. */
  async carryOut(plans: readonly ServicePlan[]): Promise<void> {
    for (const { service } of plans) {
      const milestones = {
        started: Promise.withResolvers<void>(),
        done: Promise.withResolvers<void>(),
      };
      this.#milestones.set(service.name, milestones);
    }
    await Promise.all(plans.map((plan) => this.#deploy(plan)));
    if (this.#failure !== undefined) throw this.#failure.error;
    if (plans.some(({ steps }) => steps.length > 0))
      await Promise.all([...this.#containers.keys()].map((id) => this.#lookAt(id)));
    for (const { service } of plans) await this.#untilServing(service);
  }

  async #deploy({ service, steps }: ServicePlan): Promise<void> {
    const { started, done } = this.#milestones.get(service.name)!;
    try {
      if (steps.length > 0) await this.#untilDependencies(service);
      for (const step of steps) {
        const isLast = step === steps.at(-1);
        await this.#take(service, step, () => void (isLast && started.resolve()));
      }
    } catch (error) {
      this.#failure ??= { error };
    } finally {
      started.resolve();
      done.resolve();
    }
  }

  async #untilDependencies({ depends_on }: Service): Promise<void> {
    for (const [name, { condition }] of Object.entries(depends_on)) {
      const milestones = this.#milestones.get(name);
      if (milestones === undefined) continue;
      const isStartEnough = condition === 'service_started';
      await (isStartEnough ? milestones.started : milestones.done).promise;
      this.#demandGoingOn();
      if (!isStartEnough) await this.#untilServing(this.#service(name), condition);
    }
  }

  async #take(service: Service, step: Step, onStarted: () => void): Promise<void> {
    const { progress, stepsOn } = this.options;
    this.#demandGoingOn();
    switch (step.kind) {
      case 'start': {
        const isNew = this.#newerThan(step.hosts, service);
        await Promise.all(step.hosts.map((id) => stepsOn(id).start(service)));
        onStarted();
        const expectation = this.#expectationOf(service, 'either', watchMs.started);
        await Promise.all(
          step.hosts.map((id) => this.#untilReady(service, id, isNew, expectation)),
        );
        const verb = expectation.outcome === 'ends' ? 'Ran' : 'Started';
        return progress.done(`${verb} ${service.name} on ${step.hosts.join(', ')}`);
      }
      case 'wait':
        for (const { host, id } of step.containers) {
          const expectation = this.#expectationOf(service, 'runs', watchMs.started);
          await this.#untilReady(service, host, (own) => own.id === id, expectation);
        }
        return;
      case 'replace':
        // One that does not run may need the others before it can become healthy.
        if (step.container.state !== 'running') return this.#replace(service, step);
        return this.#replacing.pass(() => this.#replace(service, step));
      case 'remove':
        await stepsOn(step.container.host).remove(step.container, this.#isShared(step.container));
        await this.#lookAt(step.container.host);
        return progress.done(`Removed ${placeOf(step.container)}`);
    }
  }

  async #replace(service: Service, step: Step & { kind: 'replace' }): Promise<void> {
    this.#demandGoingOn();
    const { progress, stepsOn } = this.options;
    const { container: old, together } = step;
    const all = [old, ...together];
    const others = this.#replicasOf(service.name).filter(({ id }) =>
      all.every((own) => own.id !== id),
    );
    const isNew = ({ id }: Container): boolean => others.every((other) => other.id !== id);
    try {
      const isShared = old.state === 'running' && others.some(isServing);
      await stepsOn(old.host).replace(service, all, isShared);
      const isOneOfMany = others.length > 0;
      const outcome = isServing(old) || isOneOfMany ? 'runs' : 'either';
      const expectation = this.#expectationOf(
        service,
        outcome,
        isOneOfMany ? watchMs.replaced : watchMs.started,
      );
      await this.#untilReady(service, old.host, isNew, expectation);
    } catch (error) {
      // Before the next replacement gets its turn.
      this.#failure ??= { error };
      throw error;
    }
    progress.done(`Replaced ${[old, ...step.together].map(placeOf).join(', ')}`);
  }

  /** Returns a test for the containers that do not run now. */
  #newerThan(hosts: readonly string[], { name }: Service): (container: Container) => boolean {
    const running = this.#replicasOf(name).filter(
      ({ host, state }) => hosts.includes(host) && state === 'running',
    );
    return ({ id }) => running.every((other) => other.id !== id);
  }

  #expectationOf(service: Service, outcome: Expectation['outcome'], ms: number): Expectation {
    return { outcome: isJob(this.options.model, service) ? 'ends' : outcome, watchMs: ms };
  }

  /** Waits for the containers that the last look has not found ready. */
  async #untilServing(service: Service, condition = ''): Promise<void> {
    const expectation = this.#expectationOf(service, 'either', watchMs.started);
    const isReady = (container: Container): boolean =>
      hasSucceeded(container) || (isServing(container) && expectation.outcome !== 'ends');
    for (const { id, host } of this.#replicasOf(service.name).filter((own) => !isReady(own)))
      await this.#untilReady(service, host, (own) => own.id === id, expectation);
    const unchecked = this.#replicasOf(service.name).find(({ health }) => health === undefined);
    if (condition !== 'service_healthy' || unchecked === undefined) return;
    const message = `A service waits until ${service.name} is healthy, but ${placeOf(unchecked)} has no health check`;
    throw new SkeinError('invalid_request', message, {
      hint: 'Give it one, or use the condition service_started.',
    });
  }

  async #untilReady(
    service: Service,
    host: string,
    isAwaited: (container: Container) => boolean,
    expectation: Expectation,
  ): Promise<void> {
    const readiness = new Readiness(expectation);
    for (let rounds = 1; ; rounds += 1) {
      const awaited = replicasIn(await this.#lookAt(host), service.name).filter(isAwaited);
      if (awaited.length === 0)
        throw new SkeinError('unavailable', `The container of ${service.name} on ${host} has gone`);
      const verdicts = awaited.map((container) => readiness.judge(container, performance.now()));
      for (const [at, verdict] of verdicts.entries())
        if (typeof verdict === 'object') throw await this.#failed(awaited[at]!, verdict.failure);
      if (!verdicts.includes('pending')) return;
      if (rounds === 10) this.options.progress.note(`waiting for ${service.name} on ${host}`);
      await delay(Math.min(rounds, 10) * (pauseMs / 3));
      this.#demandGoingOn();
    }
  }

  async #failed(container: Container, failure: string): Promise<SkeinError> {
    const steps = this.options.stepsOn(container.host);
    const log = await steps.logOf(container);
    const others = this.#replicasOf(container.service).filter(
      (other) => other.id !== container.id && isServing(other),
    );
    // Between its crashes it would get clients.
    if (others.length > 0 && failure === 'keeps restarting') await steps.stop(container);
    const indented = (text: string): string => text.replaceAll(/^/gm, '    ');
    const lines = [
      `${placeOf(container)} ${failure}, so the deploy has stopped`,
      failure === 'is unhealthy' &&
        `  Its health check says:\n${indented(container.lastCheckOutput || 'nothing')}`,
      log === '' ? '  Its log is empty.' : `  The end of its log:\n${indented(log)}`,
      others[0] && `  These still serve: ${others.map(placeOf).join(', ')}`,
    ];
    const hint = 'Mend it or go back to the former files, and run this again.';
    return new SkeinError('unavailable', lines.filter(Boolean).join('\n'), { hint });
  }

  async #lookAt(id: string): Promise<readonly Container[]> {
    const { hosts, model } = this.options;
    const found = await containersOn(hosts.find((host) => host.id === id)!.login, model.name);
    this.#containers.set(id, found);
    return found;
  }

  #isShared({ id, service, state }: Container): boolean {
    const others = this.#replicasOf(service).filter((other) => other.id !== id);
    return state === 'running' && others.some(isServing);
  }

  #replicasOf(service: string): Container[] {
    return replicasIn(this.containers, service);
  }

  #service(name: string): Service {
    return this.options.model.services.find((service) => service.name === name)!;
  }

  #demandGoingOn(): void {
    if (this.#failure !== undefined) throw this.#failure.error;
  }
}
