// skein compose down: removes the containers and networks of a project from all hosts. Its folders
// stay, and so do its volumes, unless `--volumes` names them (P11).

import { listed } from '@skein/basics';
import type { Output } from '@skein/cli-output';
import { projectSuffix } from '@skein/share';
import { script } from '../ssh/ssh';
import { demandConsent } from '../framework/session';
import { Steps } from '../output/steps';
import type { Container } from './container';
import { whileLocked, type ProjectLock } from './lock';
import { clusterEndpoints, clusterHosts, type Login, type Logins } from './logins';
import { projectLabel, type Model } from './model';
import { demandServices, readProject, withHosts, type CommonOptions } from './project';
import { refusal } from './refusal';
import { containersOn } from './survey';

export interface DownOptions extends CommonOptions {
  readonly volumes?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

interface Removal {
  readonly login: Login;
  readonly containers: readonly Container[];
  readonly volumes: readonly string[];
  readonly networks: readonly string[];
}

const maxNamed = 10;

export async function down(
  out: Output,
  named: readonly string[],
  options: DownOptions,
): Promise<void> {
  const progress = new Steps(out);
  await withHosts(options, async (logins, folder) => {
    const reading = [
      readProject(logins, folder, options.project, named),
      clusterHosts(logins),
    ] as const;
    const [project] = await Promise.all(reading);
    const { model, allServices = [] } = project;
    const hosts = logins.open.filter(({ hasCompose }) => hasCompose);
    const work = async (lock?: ProjectLock): Promise<void> => {
      const [removals] = await Promise.all([
        Promise.all(hosts.map((login) => removalOn(login, model, named, options))),
        demandAllHosts(logins, model, named),
      ]);
      const found = removals.flatMap(({ containers }) => containers.map(({ service }) => service));
      demandServices([...allServices, ...found], named);
      const plan = removals.flatMap(planLines);
      const report = { project: model.name, plan };
      if (plan.length === 0) return out.show(report, () => `${model.name} has nothing to remove`);
      const planText = [
        '',
        `The plan for ${model.name}:`,
        ...plan.map((line, at) => `  ${at + 1}. ${line}`),
        '',
      ];
      if (lock === undefined) return out.show(report, () => planText);
      out.note(planText.join('\n'));
      if (!(await demandConsent('Carry out this plan?', options.yes))) return;
      await out.progress('removing', remove(removals, model, lock, options));
      out.show(report, () => `${named[0] ? named.join(', ') : model.name} is down`);
    };
    await (options.dryRun
      ? work()
      : whileLocked(project, hosts, (text) => progress.note(text), work));
  });
}

async function removalOn(
  login: Login,
  model: Model,
  named: readonly string[],
  options: DownOptions,
): Promise<Removal> {
  const filter = `label=${projectLabel}=${model.name}`;
  const namesOf = async (kind: string): Promise<string[]> => {
    const output = await login.ssh.runAtOnce(
      script`docker ${kind} ls --filter ${filter} --format '{{.Name}}'`,
    );
    return output.split('\n').filter(Boolean);
  };
  const [all, volumes, networks] = await Promise.all([
    containersOn(login, model.name),
    options.volumes ? namesOf('volume') : [],
    named.length === 0 ? namesOf('network') : [],
  ]);
  const containers = all.filter(({ service }) => named.length === 0 || named.includes(service));
  const isUsedBy = (some: readonly Container[], name: string): boolean =>
    some.some((container) => container.volumes.includes(name));
  const staying = all.filter((container) => !containers.includes(container));
  // A volume that the file calls external may have the project's label from an earlier time.
  const external = Object.values(model.volumes).flatMap((volume) =>
    volume.external ? volume.name : [],
  );
  const isDeleted = (name: string): boolean =>
    !external.includes(name) &&
    !isUsedBy(staying, name) &&
    (named.length === 0 || isUsedBy(containers, name));
  return { login, containers, volumes: volumes.filter(isDeleted), networks };
}

/** Invariant (P11): the project is not called down while a host without a login still runs it. */
async function demandAllHosts(
  logins: Logins,
  model: Model,
  named: readonly string[],
): Promise<void> {
  const left = (await clusterEndpoints(logins)).find(
    ({ host, placement }) =>
      placement?.project === projectSuffix(model.name) &&
      (named.length === 0 || named.includes(placement.name)) &&
      logins.open.every(({ id }) => id !== host),
  );
  if (left !== undefined)
    throw refusal(
      `${model.name} has a container on ${left.host}, for which there is no login`,
      `Add --host USER@${left.host}.`,
    );
}

function planLines({ login: { id }, containers, volumes, networks }: Removal): string[] {
  const names = (items: readonly string[]): string => listed(items, maxNamed);
  return [
    containers[0] && `Remove ${names(containers.map(({ name }) => name))} on ${id}`,
    networks[0] && `Remove the network ${names(networks)} on ${id}`,
    volumes[0] && `Delete the volume ${volumes.join(', ')} on ${id}, with all data`,
  ].filter((line) => line !== undefined);
}

async function remove(
  removals: readonly Removal[],
  model: Model,
  lock: ProjectLock,
  options: DownOptions,
): Promise<void> {
  const onAll = (linesFor: (removal: Removal) => string): Promise<unknown> =>
    Promise.all(
      removals.map(async (removal) => {
        const lines = linesFor(removal);
        if (lines !== '') await removal.login.ssh.runAtOnce(lock.step(lines));
      }),
    );
  // A service stops before those that it depends on.
  const depths = new Map<string, number>();
  for (const { name, depends_on } of model.services)
    depths.set(
      name,
      Math.max(-1, ...Object.keys(depends_on).map((other) => depths.get(other) ?? -1)) + 1,
    );
  const deepest = Math.max(0, ...depths.values());
  for (let depth = deepest; depth >= 0; depth -= 1) {
    await onAll(({ containers }) => {
      const ids = containers.flatMap(({ id, service }) =>
        (depths.get(service) ?? deepest) === depth ? id : [],
      );
      return ids[0] ? script`docker stop ${ids} || true` : '';
    });
  }
  await onAll(({ containers, volumes, networks }) =>
    [
      containers[0] &&
        script`docker rm --force ${options.volumes ? ['--volumes'] : []} ${containers.map(({ id }) => id)}`,
      volumes[0] && script`docker volume rm ${volumes}`,
      networks[0] && script`docker network rm ${networks}`,
    ]
      .filter(Boolean)
      .join('\n'),
  );
}
