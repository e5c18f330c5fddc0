// Decides what a deploy does to the containers of each service, and in which order. Pure.

import { hasSucceeded, isServing, replicasIn, type Container } from './container';
import { imageOf, isJob, isSkeinDriver, replicasOf, volumesOf } from './model';
import type { Model, Service } from './model';
import type { Placement } from './placement';
import type { HostDetails, HostSurvey } from './survey';

export interface HostState extends HostSurvey, HostDetails {
  /** The images that are to be built or pulled here first. */
  readonly newImages: ReadonlySet<string>;
  /** The ids of containers that have started before one of their files changes. */
  readonly outdated: ReadonlySet<string>;
}

/** What makes a container differ from the file. */
export type Difference = 'settings' | 'image' | 'files' | 'network' | 'dependency' | 'forced';

interface Replacement {
  readonly kind: 'replace';
  readonly container: Container;
  readonly difference: Difference;
  /** The host's other replicas, if they must be replaced with it. */
  readonly together: readonly Container[];
}

export type Step =
  /** Creates the replicas that are missing, and starts those that are stopped. */
  | { readonly kind: 'start'; readonly hosts: readonly string[] }
  /** Waits until the replicas that need no change are ready. */
  | { readonly kind: 'wait'; readonly containers: readonly Container[] }
  | Replacement
  | { readonly kind: 'remove'; readonly container: Container };

export interface ServicePlan {
  readonly service: Service;
  readonly hosts: readonly string[];
  readonly steps: readonly Step[];
  /** It serves now, and for a moment no replica will. */
  readonly pauses: boolean;
}

export interface PlanFacts {
  readonly model: Model;
  readonly services: readonly Service[];
  readonly placement: Pick<Placement, 'hostsOf' | 'hasMovedFrom'>;
  readonly hosts: readonly HostState[];
  /** The ids of containers that are replaced even if they do not differ. */
  readonly forced: ReadonlySet<string>;
}

/** Returns the host's networks whose driver the file has changed. Compose would keep them. */
export function networksToSwitch(model: Model, { networks }: HostSurvey): string[] {
  const own = Object.values(model.networks).filter(({ external }) => !external);
  const differs = ({ name, driver }: HostSurvey['networks'][number]): boolean =>
    own.some(
      (wanted) => wanted.name === name && isSkeinDriver(wanted.driver) !== isSkeinDriver(driver),
    );
  return networks.filter(differs).map(({ name }) => name);
}

export function differenceOf(
  model: Model,
  service: Service,
  container: Container,
  host: HostState,
): Difference | undefined {
  const switched = networksToSwitch(model, host);
  const isGone = (id: string): boolean => id !== '' && host.networks.every((own) => own.id !== id);
  const networks = Object.entries(container.networks);
  if (networks.some(([name, id]) => switched.includes(name) || isGone(id))) return 'network';
  const wanted = host.settingsHashes.get(service.name);
  const { settingsHash } = container;
  const fitting = [wanted, host.hashesWithoutDependencies.get(service.name)];
  if (!fitting.includes(settingsHash) && !host.equalHashes.has(`${settingsHash} ${wanted}`))
    return 'settings';
  const image = imageOf(model, service);
  if (host.newImages.has(image) || host.images.get(image) !== container.imageId) return 'image';
  return host.outdated.has(container.id) ? 'files' : undefined;
}

export function planServices(facts: PlanFacts): ServicePlan[] {
  const { model, services } = facts;
  const plans = new Map<string, ServicePlan>();
  for (const service of services)
    plans.set(service.name, planService(service, facts, plans, false));
  // As for Compose, a job runs again before the services that wait for it are started.
  for (const service of services.filter((own) => isJob(model, own)).toReversed()) {
    const isAwaited = ({ service: other, steps }: ServicePlan): boolean =>
      service.name in other.depends_on &&
      steps.some(({ kind }) => kind === 'start' || kind === 'replace');
    if (plans.values().some(isAwaited))
      plans.set(service.name, planService(service, facts, plans, true));
  }
  return [...plans.values()];
}

function planService(
  service: Service,
  facts: PlanFacts,
  earlier: ReadonlyMap<string, ServicePlan>,
  runsAgain: boolean,
): ServicePlan {
  const { model, placement, forced } = facts;
  const hosts = placement.hostsOf(service.name);
  const wanted = replicasOf(service);
  const isDone = (container: Container): boolean =>
    !runsAgain && isJob(model, service) && hasSucceeded(container);
  const followsDependency = Object.entries(service.depends_on).some(
    ([name, { restart }]) =>
      restart && earlier.get(name)?.steps.some(({ kind }) => kind === 'replace'),
  );
  const namedVolumes = volumesOf(model, service);
  const surplus: Container[] = [];
  const leaving: Container[] = [];
  const same: Container[] = [];
  const replacements: Replacement[] = [];
  const starts: string[] = [];
  const arrivals: string[] = [];
  for (const host of facts.hosts) {
    const all = replicasIn(host.containers, service.name);
    if (!hosts.includes(host.id)) {
      leaving.push(...all);
      continue;
    }
    const ranked = all.toSorted((one, other) => Number(isServing(other)) - Number(isServing(one)));
    surplus.push(...ranked.splice(wanted));
    let needsStart = ranked.length < wanted;
    for (const container of ranked) {
      const difference =
        differenceOf(model, service, container, host) ??
        (forced.has(container.id) ? 'forced' : followsDependency ? 'dependency' : undefined);
      // Invariant (P11): only Compose gives anonymous volumes to a replacement, and it takes all.
      const hasAnonymous = container.volumes.some((name) => !namedVolumes.includes(name));
      const together = hasAnonymous ? ranked.filter((other) => other !== container) : [];
      if (difference !== undefined) {
        replacements.push({ kind: 'replace', container, difference, together });
        if (together.length > 0) break;
      } else if (['running', 'restarting'].includes(container.state)) same.push(container);
      else needsStart ||= !isDone(container);
    }
    if (needsStart) (all.length > 0 ? starts : arrivals).push(host.id);
  }
  // A new host may start the service only when the hosts that its label leaves out have none.
  const mustLeaveFirst = leaving.some(({ host }) => !placement.hasMovedFrom(service, host));
  const first = mustLeaveFirst ? starts : [...starts, ...arrivals];
  const serving = replacements.filter(({ container }) => isServing(container));
  const awaited = serving.length + leaving.length > 0 ? same.filter((own) => !isServing(own)) : [];
  const removal = (container: Container): Step => ({ kind: 'remove', container });
  const start = (ids: readonly string[]): Step[] => (ids[0] ? [{ kind: 'start', hosts: ids }] : []);
  // Those that do not serve come first, so that a release that fails again stops no further one.
  const steps: Step[] = [
    ...surplus.map(removal),
    ...replacements.filter((step) => !serving.includes(step)),
    ...(awaited[0] ? [{ kind: 'wait', containers: awaited } as const] : []),
    ...start(first),
    ...serving,
    ...leaving.map(removal),
    ...start(mustLeaveFirst ? arrivals : []),
  ];
  const staying = (hosts.length - (mustLeaveFirst ? arrivals.length : 0)) * wanted;
  const servingElsewhere = mustLeaveFirst ? leaving.filter(isServing).length : 0;
  const pauses =
    serving.some(({ together }) => staying + servingElsewhere <= together.length + 1) ||
    (staying === 0 && servingElsewhere > 0);
  return { service, hosts, steps, pauses };
}
