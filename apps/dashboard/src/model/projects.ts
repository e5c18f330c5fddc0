// The Compose projects of a world, with their services. Pure.

import type { Problem } from '@skein/contracts';
import { healthOf, healthOfAll, type Health } from './health';
import { byName, containerName, networkName, type Endpoint, type World } from './world';

export interface ProjectService {
  readonly name: string;
  /** A container has one in each of its networks. */
  readonly endpoints: readonly Endpoint[];
  /** One for each container. */
  readonly healths: readonly Health[];
}

export interface Project {
  readonly name: string;
  readonly services: readonly ProjectService[];
  readonly networkIds: readonly string[];
  readonly hostIds: readonly string[];
  readonly health: Health;
}

export const distinct = (texts: readonly string[]): string[] => [...new Set(texts)];

export function projectsOf(world: World): Project[] {
  const all = [...world.endpoints.values(), ...world.kept].filter(({ project }) => project);
  const projects = [...Map.groupBy(all, ({ project }) => project ?? '')].map(([name, members]) => {
    const byService = Map.groupBy(members, (one) => one.service ?? containerName(one));
    const services = [...byService].map(([service, endpoints]) =>
      serviceOf(world, service, endpoints),
    );
    return {
      name,
      services: byName(services),
      networkIds: distinct(members.map(({ networkId }) => networkId)),
      hostIds: distinct(members.map(({ host }) => host)),
      health: healthOfAll(services.flatMap(({ healths }) => healths)),
    };
  });
  return byName(projects);
}

function serviceOf(world: World, name: string, endpoints: readonly Endpoint[]): ProjectService {
  const containers = Map.groupBy(endpoints, (one) => `${one.host} ${containerName(one)}`);
  const healths = [...containers.values()].map((own) => {
    const inNetworks = own.map((endpoint) => healthOf(world, endpoint));
    return inNetworks.find(({ tone }) => tone !== 'good') ?? inNetworks[0]!;
  });
  return { name, endpoints, healths };
}

/** Returns those of its services, of its networks as a whole, and of its hosts. */
export function problemsOf(world: World, project: Project, all: readonly Problem[]): Problem[] {
  if (all.length === 0) return [];
  const networks = project.networkIds.map((id) => networkName(world, id));
  const names = project.services.flatMap(({ name, endpoints }) => [
    name,
    `${name}.${project.name}`,
    ...endpoints.map(containerName),
  ]);
  return all.filter(({ subjectKind, subject, network = '', hosts = [], isMuted }) => {
    if (isMuted) return false;
    if (subjectKind === 'host') return hosts.some((id) => project.hostIds.includes(id));
    const name = subject.slice(network.length + 1).replace(/:\d.*/, '');
    return networks.includes(network) && (subjectKind === 'network' || names.includes(name));
  });
}
