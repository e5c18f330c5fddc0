// skein compose up: looks at the hosts, shows a plan, and makes them run what the file says.

import { listed } from '@skein/basics';
import type { Output } from '@skein/cli-output';
import { demandConsent } from '../framework/session';
import { Steps } from '../output/steps';
import { demandDeployable } from './checks';
import { placeOf, type Container } from './container';
import { Deployment } from './deployment';
import { HostSteps } from './host-steps';
import { whileLocked, type ProjectLock } from './lock';
import { clusterHosts } from './logins';
import { imageOf, withDependencies, type Service } from './model';
import type { ClusterHost } from './placement';
import { networksToSwitch, planServices, type ServicePlan } from './plan';
import { planLines, planWarnings } from './plan-text';
import {
  demandServices,
  readProject,
  withHosts,
  type CommonOptions,
  type Project,
} from './project';
import { containerRows } from './ps';
import { gather, look, projectHosts, type ImageOptions, type Situation } from './situation';

export interface UpOptions extends CommonOptions, ImageOptions {
  readonly forceRecreate?: boolean;
  readonly deps: boolean;
  readonly start: boolean;
  readonly removeOrphans?: boolean;
  readonly replaceFiles?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

const maxNamed = 10;

export async function up(out: Output, named: readonly string[], options: UpOptions): Promise<void> {
  const progress = new Steps(out);
  process.once('SIGINT', () => {
    progress.warn(
      'Interrupted. A step that has begun will end. Run the same command again to go on.',
    );
    process.exit(130);
  });
  await withHosts(options, async (logins, folder) => {
    const reading = [
      clusterHosts(logins),
      readProject(logins, folder, options.project, named),
    ] as const;
    const [cluster, project] = await out.progress('reading the project', Promise.all(reading));
    const services = chosenServices(project, named, options);
    const deploy = async (lock?: ProjectLock): Promise<void> => {
      const looking = gather(logins, cluster, project, services, options);
      const situation = await out.progress('looking at the hosts', looking);
      await new Up(situation, { cluster, options, progress }).run(lock);
    };
    if (options.dryRun) return deploy();
    const hosts = logins.open.filter(({ hasCompose }) => hasCompose);
    await whileLocked(project, hosts, (text) => progress.note(text), deploy);
  });
}

function chosenServices(
  { model, allServices }: Project,
  named: readonly string[],
  { deps }: UpOptions,
): readonly Service[] {
  demandServices(allServices ?? model.services.map(({ name }) => name), named);
  if (named.length === 0) return model.services;
  return deps
    ? withDependencies(model, named)
    : model.services.filter(({ name }) => named.includes(name));
}

interface Needs {
  readonly cluster: readonly ClusterHost[];
  readonly options: UpOptions;
  readonly progress: Steps;
}

class Up {
  readonly #forced: ReadonlySet<string>;
  /** The containers of services that the file no longer has. */
  readonly #orphans: readonly Container[];

  constructor(
    private situation: Situation,
    private readonly needs: Needs,
  ) {
    const { allServices } = situation.project;
    const containers = situation.hosts.flatMap((host) => host.containers);
    this.#forced = new Set(needs.options.forceRecreate ? containers.map(({ id }) => id) : []);
    this.#orphans = containers.filter(
      ({ service, isOneOff }) => !isOneOff && allServices?.includes(service) === false,
    );
  }

  /** Without a lock, only shows the plan. */
  async run(lock: ProjectLock | undefined): Promise<void> {
    const { cluster, options, progress } = this.needs;
    const { out } = progress;
    const { name } = this.situation.project.model;
    demandDeployable(this.situation, cluster, options);
    const plans = this.#plans();
    const plan = planLines(this.situation, plans, options.removeOrphans ? this.#orphans : []);
    this.#warn(plans);
    const planText = plan[0]
      ? ['', `The plan for ${name}:`, ...plan.map((line, at) => `  ${at + 1}. ${line}`), '']
      : ['Nothing differs from the file.'];
    const report = { project: name, plan, warnings: progress.warnings };
    if (lock === undefined) return out.show(report, () => planText);
    if (plan.length > 0) {
      out.note(planText.join('\n'));
      if (!(await demandConsent('Carry out this plan?', options.yes))) return;
    }
    const containers = await this.#carryOut(lock, plan.length > 0);
    const outcome = plan[0] ? `${name} is up` : `${name} is up, and nothing differs from the file`;
    out.show({ ...report, containers: containerRows(containers) }, () =>
      options.start ? outcome : `The hosts have the files and images of ${name}`,
    );
  }

  #plans(): ServicePlan[] {
    const { project, services, placement, hosts } = this.situation;
    if (!this.needs.options.start) return [];
    return planServices({ model: project.model, services, placement, hosts, forced: this.#forced });
  }

  #warn(plans: readonly ServicePlan[]): void {
    const { options, progress } = this.needs;
    const { project, copied, hosts } = this.situation;
    const variables = Object.keys(project.folder.variables);
    if (variables.length > 0)
      progress.note(`From your environment: ${variables.sort().join(', ')}`);
    const written = new Set(
      hosts.flatMap(({ changes }) => changes.written.map(({ path }) => path)),
    );
    if (!copied.hasGit && written.size > 0)
      progress.warn(
        `This folder is in no git repository, so the hosts get all its files:\n${[...written].map((path) => `  ${path}`).join('\n')}`,
      );
    for (const warning of planWarnings(this.situation, plans)) progress.warn(warning);
    if (this.#orphans.length > 0 && !options.removeOrphans)
      progress.warn(
        `The file has no service for ${listed(this.#orphans.map(placeOf), maxNamed)}. To remove them, add --remove-orphans`,
      );
  }

  async #carryOut(lock: ProjectLock, hasChanges: boolean): Promise<Container[]> {
    const { cluster, options, progress } = this.needs;
    const { project } = this.situation;
    if (hasChanges && !options.yes) {
      // Invariant (P11): somebody may have changed a file while the question was open.
      await this.#lookAgain(options);
      demandDeployable(this.situation, cluster, options);
    }
    const stepsFor = (): ((id: string) => HostSteps) => {
      const all = new Map(
        this.situation.hosts.map((host) => [host.id, new HostSteps(host, project, lock)]),
      );
      return (id) => all.get(id)!;
    };
    if (hasChanges) {
      await this.#prepare(stepsFor());
      await this.#lookAgain(undefined);
    }
    const stepsOn = stepsFor();
    const plans = this.#plans();
    await this.#noteFollowers(plans, stepsOn);
    const deployment = new Deployment({
      model: project.model,
      hosts: this.situation.hosts,
      stepsOn,
      progress,
    });
    await progress.out.progress('deploying', deployment.carryOut(plans));
    const removed = options.removeOrphans ? this.#orphans : [];
    for (const orphan of removed) {
      await stepsOn(orphan.host).remove(orphan, false);
      progress.done(`Removed ${placeOf(orphan)}`);
    }
    return deployment.containers.filter(({ id }) => removed.every((orphan) => orphan.id !== id));
  }

  /** All hosts get their files and images before any container stops. */
  async #prepare(stepsOn: (host: string) => HostSteps): Promise<void> {
    const { progress } = this.needs;
    const { project, hosts } = this.situation;
    const { model } = project;
    const imagesOf = (services: Iterable<Service>): string =>
      [...new Set([...services].map((service) => imageOf(model, service)))].join(', ');
    const targets = hosts.filter(({ services }) => services.length > 0);
    const prepared = targets.map(async ({ id, pulls, builds, changes }) => {
      await stepsOn(id).copy();
      if (changes.written.length > 0) progress.done(`Copied the files to ${id}`);
      if (pulls.length > 0) {
        await stepsOn(id).pull();
        progress.done(`Pulled ${imagesOf(pulls)} on ${id}`);
      }
      if (builds.size > 0) {
        await stepsOn(id).build();
        progress.done(`Built ${imagesOf(builds.keys())} on ${id}`);
      }
    });
    const outcomes = await progress.out.progress(
      'preparing the hosts',
      Promise.allSettled(prepared),
    );
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
    for (const host of this.needs.options.start ? hosts : [])
      for (const name of networksToSwitch(model, host)) await stepsOn(host.id).removeNetwork(name);
  }

  /** After an interruption, nothing else would tell that these must follow their dependency. */
  async #noteFollowers(
    plans: readonly ServicePlan[],
    stepsOn: (host: string) => HostSteps,
  ): Promise<void> {
    const followers = plans
      .flatMap(({ steps }) => steps)
      .flatMap((step) =>
        step.kind === 'replace' && step.difference === 'dependency' ? step.container : [],
      );
    for (const [host, own] of Map.groupBy(followers, (container) => container.host))
      await stepsOn(host).markOutdated(own.map(({ id }) => id));
  }

  /** Without options, the images are ready. A pull or a build may have left one as it was. */
  async #lookAgain(images: ImageOptions | undefined): Promise<void> {
    const { project, copied, hosts } = this.situation;
    const seen = await look(
      hosts.map(({ login }) => login),
      project,
      copied,
      true,
    );
    const found = projectHosts(seen, this.situation, images ?? {});
    const newer = images ? found : found.map((host) => ({ ...host, newImages: new Set<string>() }));
    this.situation = { ...this.situation, hosts: newer };
  }
}
