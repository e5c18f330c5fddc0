// What the labels of Compose say about the containers of a service.

import { append } from '@skein/basics';
import type { EndpointFact } from '../facts';
import { differsLabel, parseSwitch } from './service-labels';

type Labeled = Pick<EndpointFact, 'labels'>;
type Backend = Pick<EndpointFact, 'host' | 'service' | 'labels'>;

export const composeLabelPrefix = 'com.docker.compose.';
export const oneOffLabel = `${composeLabelPrefix}oneoff`;

/** Undefined if it is absent or empty. */
export function composeLabel({ labels }: Labeled, key: string): string | undefined {
  return labels?.[`${composeLabelPrefix}${key}`] || undefined;
}

/** Empty for a container of no project. */
export const projectOf = (endpoint: Labeled): string => composeLabel(endpoint, 'project') ?? '';

/** The name under which a project publishes its ports if other projects have the same service, such as `app.shop`. */
export function projectServiceName(service: string, project: string): string {
  const suffix =
    project
      .toLowerCase()
      .replaceAll(/[^a-z0-9_-]/g, '-')
      .slice(0, 63) || 'no-project';
  return `${service.slice(0, 189).replace(/\.$/, '')}.${suffix}`;
}

/** A container of `compose run`. Rules count it to its service, but it is no backend. */
export function isOneOff(endpoint: Labeled): boolean {
  return endpoint.labels?.[oneOffLabel] === 'True';
}

/** Whether Compose has made the name up, as `shop-web-1`. Each host that runs the service has a container of that name. */
export function isNamedByCompose(endpoint: Labeled & { readonly name: string }): boolean {
  const [, stem] = /^(.*)[-_]\d+$/.exec(endpoint.name) ?? [];
  const parts = [projectOf(endpoint), composeLabel(endpoint, 'service')];
  return ['-', '_'].some((joint) => parts.join(joint).toLowerCase() === stem);
}

export function composeWarnings(endpoints: readonly Backend[]): string[] {
  return [...sharedServices(endpoints), ...differingDefinitions(endpoints)];
}

function sharedServices(endpoints: readonly Backend[]): string[] {
  const projects = new Map<string, Set<string>>();
  for (const endpoint of endpoints) {
    const [{ service }, project] = [endpoint, projectOf(endpoint)];
    if (service && project)
      projects.set(service, (projects.get(service) ?? new Set<string>()).add(project));
  }
  return [...projects].flatMap(([service, all]) => {
    const [first, second] = [...all].sort();
    if (second === undefined) return [];
    const names = all.size === 2 ? `${first} and ${second}` : `${first}, ${second} and others`;
    return `The Compose projects ${names} each have a service ${service}. Its name, and rules for service=${service}, mean all of them: rename a service, or write service=${service},project=${first} in rules`;
  });
}

/**
 * A sentence for each service that hosts run under one project name from different definitions. It is only a hint: Compose's hash of a
 * definition also covers variables and absolute paths.
 */
function differingDefinitions(endpoints: readonly Backend[]): string[] {
  const services = new Map<string, Backend[]>();
  for (const endpoint of endpoints) {
    const project = composeLabel(endpoint, 'project');
    if (!project || !endpoint.service || !hashOf(endpoint) || isOneOff(endpoint)) continue;
    const subject = `service ${endpoint.service} of the Compose project ${project}`;
    append(services, subject, endpoint);
  }
  return [...services].flatMap(([subject, backends]) => {
    if (backends.some(isMeantToDiffer)) return [];
    const [one, other] = differingHosts(backends) ?? [];
    if (one === undefined || other === undefined) return [];
    return `Hosts ${placeOf(one)} and ${placeOf(other)} define the ${subject} differently, and its name leads to both. If these are different applications, give one another project name. Other variables or paths, or an unfinished update, also cause this. If that is intended, give the service the label ${differsLabel}=true`;
  });
}

/** Each host is compared by one container, so that the work does not grow with the square of the backends. */
function differingHosts(backends: readonly Backend[]): [Backend, Backend] | undefined {
  const hosts = new Map<string, { readonly sample: Backend; readonly hashes: Set<unknown> }>();
  for (const backend of backends) {
    const host = hosts.get(backend.host) ?? { sample: backend, hashes: new Set() };
    host.hashes.add(hashOf(backend));
    hosts.set(backend.host, host);
  }
  // A host with several definitions is in the middle of an update.
  const settled = [...hosts.values()].filter(({ hashes }) => hashes.size === 1);
  const samples = settled.map(({ sample }) => sample).sort((a, b) => (a.host < b.host ? -1 : 1));
  const firstOfVersion = new Map<string | undefined, Backend>();
  for (const sample of samples) {
    const first = [...firstOfVersion.values()].find((each) => differ(each, sample));
    if (first !== undefined) return [first, sample];
    if (!firstOfVersion.has(versionOf(sample))) firstOfVersion.set(versionOf(sample), sample);
  }
  return undefined;
}

/**
 * Releases of Compose compute different hashes for one file. So do profiles, since Compose leaves
 * out the dependencies that are not started. Then only the projects' folders are left to compare.
 */
function differ(one: Backend, other: Backend): boolean {
  if (hashOf(one) === hashOf(other)) return false;
  const areComparable =
    versionOf(one) === versionOf(other) &&
    dependenciesOf(one).join() === dependenciesOf(other).join();
  return areComparable || folderOf(one) !== folderOf(other);
}

/** Returns the services in the container's `depends_on`, sorted. Compose 1 does not tell them. */
export function dependenciesOf(endpoint: Labeled): string[] {
  const items = composeLabel(endpoint, 'depends_on')?.split(',') ?? [];
  return items.map((item) => item.replace(/:.*/, '').toLowerCase()).sort();
}

function placeOf(backend: Backend): string {
  const folder = folderOf(backend);
  return folder === undefined ? backend.host : `${backend.host} (in ${folder})`;
}

const isMeantToDiffer = ({ labels }: Backend): boolean =>
  parseSwitch(labels?.[differsLabel] ?? 'false') === true;
const hashOf = (backend: Backend): string | undefined => composeLabel(backend, 'config-hash');
const versionOf = (backend: Backend): string | undefined => composeLabel(backend, 'version');
const folderOf = (backend: Backend): string | undefined =>
  composeLabel(backend, 'project.working_dir');
