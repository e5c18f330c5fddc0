// The plan of a deploy and its warnings, as the user reads them. Pure.

import { listed } from '@skein/basics';
import { isServing, placeOf, replicasIn, type Container } from './container';
import { imageOf } from './model';
import { networksToSwitch, type Difference, type ServicePlan, type Step } from './plan';
import type { ProjectHost, Situation } from './situation';

const maxNamed = 10;
const names = (items: readonly string[]): string => listed([...new Set(items)], maxNamed);
const counted = (count: number, word: string): string =>
  `${count} ${word}${count === 1 ? '' : 's'}`;

export const differenceTexts: Readonly<Record<Difference, string>> = {
  settings: 'its settings have changed',
  image: 'its image is new',
  files: 'one of its files has changed',
  network: 'its network is new',
  dependency: 'a service that it depends on is replaced',
  forced: 'you have asked for it',
};

export function planLines(
  { project: { model }, hosts }: Situation,
  plans: readonly ServicePlan[],
  orphans: readonly Container[],
): string[] {
  const onHosts = (verb: string, imagesOf: (host: ProjectHost) => string[]): string[] =>
    [...new Set(hosts.flatMap(imagesOf))].map((image) => {
      const ids = hosts.filter((host) => imagesOf(host).includes(image)).map(({ id }) => id);
      return `${verb} ${image} on ${names(ids)}`;
    });
  return [
    ...hosts.flatMap(fileLines),
    ...onHosts('Build', ({ builds }) => [...builds.keys()].map((own) => imageOf(model, own))),
    ...onHosts('Pull', ({ pulls }) => pulls.map((own) => imageOf(model, own))),
    ...(plans.length > 0 ? hosts : []).flatMap((host) =>
      networksToSwitch(model, host).map(
        (name) =>
          `Stop the containers of ${name} on ${host.id}, to give that network its new driver`,
      ),
    ),
    ...plans.flatMap(serviceLines),
    ...orphans.map((orphan) => `Remove ${placeOf(orphan)}, whose service the file no longer has`),
  ];
}

function fileLines({ id, folder, changes }: ProjectHost): string[] {
  const { written, deleted, conflicts, withOtherMode } = changes;
  const paths = written.map(({ path }) => path);
  const what = paths.length > 3 ? counted(paths.length, 'file') : names(paths);
  return [
    conflicts[0] && `Move ${names(conflicts)} aside in ${folder} on ${id}`,
    paths[0] && `Copy ${what} to ${folder} on ${id}`,
    withOtherMode[0] && `Set the mode of ${counted(withOtherMode.length, 'file')} on ${id}`,
    deleted[0] && `Delete ${names(deleted)} on ${id}, which the project no longer has`,
  ].filter((line) => line !== undefined);
}

function serviceLines({ service: { name }, steps, pauses }: ServicePlan): string[] {
  const of = <Kind extends Step['kind']>(kind: Kind): Extract<Step, { kind: Kind }>[] =>
    steps.filter((step): step is Extract<Step, { kind: Kind }> => step.kind === kind);
  const replaced = of('replace');
  const order = replaced.length > 1 ? ', one replica at a time' : '';
  const reasons = new Set(replaced.map(({ difference }) => differenceTexts[difference]));
  const hostsOf = (some: readonly { container: Container }[]): string =>
    names(some.map(({ container }) => container.host));
  const lines = {
    start: `Start ${name} on ${names(of('start').flatMap(({ hosts }) => hosts))}`,
    wait: `Wait until all replicas of ${name} are healthy`,
    replace: `Replace ${name} on ${hostsOf(replaced)}${order}: ${[...reasons].join(', and ')}`,
    remove: `Remove ${names(of('remove').map(({ container }) => placeOf(container)))}`,
  };
  const all = [...new Set(steps.map(({ kind }) => kind))].map((kind) => lines[kind]);
  return pauses
    ? all.with(-1, `${all.at(-1)}. No other replica serves meanwhile, so it will pause`)
    : all;
}

export function planWarnings(situation: Situation, plans: readonly ServicePlan[]): string[] {
  const { project, placement, hosts } = situation;
  return [
    ...project.warnings,
    ...placement.warnings,
    ...hosts.flatMap(({ id, changes: { kept } }) =>
      kept[0] ? `${id} keeps its own version of ${names(kept)}, which was changed there` : [],
    ),
    ...plans.flatMap((plan) => serviceWarnings(situation, plan)),
  ];
}

function serviceWarnings({ project: { model }, hosts }: Situation, plan: ServicePlan): string[] {
  const { service, steps, pauses } = plan;
  const { name } = service;
  const replaced = steps.flatMap((step) => (step.kind === 'replace' ? step.container : []));
  const isRolling = !pauses && replaced.some(isServing);
  const images = hosts
    .filter((host) => plan.hosts.includes(host.id) && host.newImages.size === 0)
    .flatMap(({ containers }) => replicasIn(containers, name).map(({ imageId }) => imageId));
  const isPulled = service.build === undefined && replaced.length === 0;
  return [
    isRolling &&
      replaced.some(({ health }) => health === undefined) &&
      `${name} has no health check, so a new replica gets clients before it is ready`,
    isRolling &&
      service.ports.length > 0 &&
      `Each host closes the \`ports\` of ${name} while its replica is replaced. The label skein.publish keeps them open`,
    steps.some((step) => step.kind === 'replace' && step.together.length > 0) &&
      `The replicas of ${name} on one host are replaced together, so that they keep their anonymous volumes`,
    isPulled &&
      new Set(images).size > 1 &&
      `The hosts of ${name} have different images under the name ${imageOf(model, service)}. To pull it on all, add --pull`,
  ].filter((line) => typeof line === 'string');
}
