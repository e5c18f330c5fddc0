// The changes that people make to their projects. Each changes the world, and returns what to run on a side.

import type { Random } from '@skein/simulation';
import {
  aliasNames,
  containerOf,
  nameInSkein,
  networkKeys,
  networksOf,
  places,
  serviceNames,
  type Project,
  type Service,
  type World,
} from './projects';
import type { Side } from './side';

export interface Step {
  readonly title: string;
  run(side: Side): Promise<unknown>;
}

interface Drawn {
  readonly world: World;
  readonly project: Project;
  readonly random: Random;
}

/** Returns undefined if it is not possible now. */
type Change = (drawn: Drawn) => Step | undefined;

const maxServices = 3;
const firstPort = 8_100;
/** None of them changes who reaches whom. */
const updates = [
  '--services dns',
  '--services vip',
  '--services auto',
  '--policy audit',
  '--policy allow',
  '--flows',
  '--discovery',
  '--multicast',
  '--encrypted',
  '--no-encrypted',
];

const deployed = (project: Project, title: string): Step => ({
  title: `${project.name}: ${title}`,
  run: (side) => side.deploy(project),
});

function drawNetworks(random: Random): Service['networks'] {
  const keys = random.shuffle(networkKeys).slice(0, random.between(1, 2));
  return Object.fromEntries(
    keys.map((key) => [key, random.chance(0.3) ? [random.pick(aliasNames)] : []]),
  );
}

const freeNameOf = ({ project, random }: Drawn): string =>
  random.pick(serviceNames.filter((name) => project.services.every((each) => each.name !== name)));

export const addService: Change = (drawn) => {
  const { world, project, random } = drawn;
  if (project.services.length >= maxServices) return undefined;
  const [name, place, networks] = [freeNameOf(drawn), random.pick(places), drawNetworks(random)];
  project.services.push({
    name,
    place,
    networks,
    replicas: 1,
    version: (world.lastVersion += 1),
    hasGuest: false,
  });
  return deployed(project, `add ${name} on ${place} in ${JSON.stringify(networks)}`);
};

/** `edit` returns what it has done, or false if that is not possible. */
const ofService =
  (edit: (service: Service, drawn: Drawn) => string | false): Change =>
  (drawn) => {
    const service = drawn.random.pick(drawn.project.services);
    const { name } = service;
    const done = edit(service, drawn);
    return done === false ? undefined : deployed(drawn.project, `${name} ${done}`);
  };

const changeNetworks = ofService(
  (service, { random }) => `is now in ${JSON.stringify((service.networks = drawNetworks(random)))}`,
);

const changes: readonly Change[] = [
  addService,
  changeNetworks,
  changeNetworks,
  ofService((service, drawn) => {
    // Compose starts the new container before it removes the old one.
    service.port = undefined;
    return `is renamed to ${(service.name = freeNameOf(drawn))}`;
  }),
  ofService((service, { world }) => {
    service.version = world.lastVersion += 1;
    service.hasMoved = true;
    return `moves to ${(service.place = service.place === 'h1' ? 'h2' : 'h1')}`;
  }),
  ofService(
    (service) =>
      !service.port &&
      !service.hasGuest &&
      `is scaled to ${(service.replicas = 3 - service.replicas)}`,
  ),
  ofService((service, { project }) => {
    if (project.services.length === 1) return false;
    project.services = project.services.filter((each) => each !== service);
    return 'is removed';
  }),
  ofService((service, { random }) => {
    const key = random.pick(networksOf(service));
    service.networks[key] = aliasNames.filter(() => random.chance(0.5));
    return `has the aliases [${service.networks[key]}] in ${key}`;
  }),
  ofService(
    (service, { world }) => `has the label version=${(service.version = world.lastVersion += 1)}`,
  ),
  ofService((service, { world }) => {
    if (service.replicas > 1) return false;
    service.port = service.port ? undefined : firstPort + (world.lastVersion += 1);
    return `publishes ${service.port ?? 'no port'}`;
  }),
  ofService(
    (service) =>
      service.replicas === 1 &&
      `${(service.hasGuest = !service.hasGuest) ? 'gets' : 'loses'} a guest in its network namespace`,
  ),
  ({ world, project }) => {
    if (!project.services.some(({ networks }) => networks.private)) return undefined;
    project.isInternal = !project.isInternal;
    return {
      title: `${project.name}: private has internal: ${project.isInternal}`,
      run: (side) => side.deployAnew(project, world),
    };
  },
  ({ world, project, random }) => {
    const network = nameInSkein(project, random.pick(networksOf(random.pick(project.services))));
    const command = `network update ${network} ${random.pick(updates)}`;
    world.updated.add(network);
    return {
      title: `skein ${command}`,
      run: async (side) => side.isSkein && side.machines.skein(command),
    };
  },
  ({ world: { runtime }, project, random }) => {
    const service = random.pick(project.services);
    const command = `${runtime} restart ${containerOf(runtime, project, service.name)}`;
    const run = async (side: Side): Promise<void> => {
      await side.on(service.place, command);
      await side.restartGuests(project, [service]);
    };
    return { title: command, run };
  },
  ({ world, random }) => {
    // It takes as long as several other steps.
    if (random.chance(0.5)) return undefined;
    const place = random.pick(places);
    const run = async (side: Side): Promise<void> => {
      await side.restartEngine(place);
      for (const project of world.projects) await side.restartGuests(project);
    };
    return { title: `the engine of ${place} restarts`, run };
  },
  ({ world, random }) => {
    if (world.runtime !== 'podman') return undefined;
    const pod = { place: random.pick(places), alias: random.pick(aliasNames) };
    world.pod = world.pod !== undefined && random.chance(0.4) ? undefined : pod;
    return {
      title: `the pod is now ${JSON.stringify(world.pod ?? 'removed')}`,
      run: (side) => side.replacePod(world),
    };
  },
];

export function nextStep(world: World, random: Random): Step {
  for (;;) {
    const step = random.pick(changes)({ world, random, project: random.pick(world.projects) });
    if (step !== undefined) return step;
  }
}
