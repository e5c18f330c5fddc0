// Gathers all that a plan is made from: the project, the cluster, and what each host has.

import { join } from 'node:path';
import { replicasIn } from './container';
import { copiedFiles, type CopiedFiles } from './copied-files';
import { buildHash, contentHash, fileChanges, filesFor, type FileChanges } from './file-changes';
import { clusterEndpoints, type Login, type Logins } from './logins';
import { bindsOf, builderOf, imageOf, isWithin, type Service } from './model';
import { Placement, type ClusterHost } from './placement';
import type { HostState } from './plan';
import type { Project } from './project';
import { detailsOf, surveyHost, type HostDetails, type HostSurvey, type Notes } from './survey';

/** A host that has the project, or is to get it. */
export interface ProjectHost extends HostState {
  readonly login: Login;
  /** Those of the deploy that run here. */
  readonly services: readonly Service[];
  readonly changes: FileChanges;
  readonly contents: Notes['contents'];
  /** The services whose images are built here, each with the hash of what it is built from. */
  readonly builds: ReadonlyMap<Service, string>;
  readonly pulls: readonly Service[];
}

export interface ImageOptions {
  readonly build?: boolean;
  readonly pull?: boolean;
}

export interface Situation {
  readonly project: Project;
  readonly copied: CopiedFiles;
  readonly services: readonly Service[];
  readonly placement: Placement;
  readonly hosts: readonly ProjectHost[];
}

export interface Seen {
  readonly login: Login;
  readonly survey: HostSurvey;
  details?: HostDetails;
}

const hasProject = ({ containers, notes }: HostSurvey): boolean =>
  containers.length > 0 || notes !== undefined;

/** Leaves out the details of the hosts that have never had the project, unless they are wanted. */
export function look(
  logins: readonly Login[],
  project: Project,
  { files }: CopiedFiles,
  isWanted = false,
): Promise<Seen[]> {
  return Promise.all(
    logins.map(async (login) => {
      const survey = await surveyHost(login, project.model);
      if (!isWanted && !hasProject(survey)) return { login, survey };
      return { login, survey, details: await detailsOf(login, survey, project, files) };
    }),
  );
}

export async function gather(
  logins: Logins,
  cluster: readonly ClusterHost[],
  project: Project,
  services: readonly Service[],
  options: ImageOptions,
): Promise<Situation> {
  const { model } = project;
  const copied = await copiedFiles(project.folder, model);
  const [seen, endpoints] = await Promise.all([
    look(
      logins.open.filter(({ hasCompose }) => hasCompose),
      project,
      copied,
    ),
    clusterEndpoints(logins),
  ]);
  const placement = new Placement(
    {
      model,
      cluster,
      endpoints,
      reached: logins.open.map(({ id }) => id),
      surveys: seen.map(({ survey }) => survey),
      sourcesOn: (id) => seen.find(({ login }) => login.id === id)?.details?.sources,
      isCopied: (place) => copied.files.some(({ path }) => isWithin(place, join(model.root, path))),
    },
    services,
  );
  const isTarget = ({ login }: Seen): boolean =>
    services.some(({ name }) => placement.hostsOf(name).includes(login.id));
  await Promise.all(
    seen.filter(isTarget).map(async (own) => {
      own.details ??= await detailsOf(own.login, own.survey, project, copied.files);
    }),
  );
  const base = { project, copied, services, placement };
  return { ...base, hosts: projectHosts(seen, base, options) };
}

export function projectHosts(
  seen: readonly Seen[],
  {
    project,
    copied,
    services,
    placement,
  }: Omit<Situation, 'hosts' | 'placement'> & {
    readonly placement: Pick<Placement, 'hostsOf'>;
  },
  options: ImageOptions,
): ProjectHost[] {
  const { model } = project;
  const known = seen.flatMap(({ details, ...own }) => (details ? { ...own, details } : []));
  const runsOn = (id: string) => (service: Service) => placement.hostsOf(service.name).includes(id);
  // If one host lacks an image, all pull it, so that they run the same version.
  const needsPull = (service: Service): boolean => {
    if (builderOf(model, service) !== undefined || service.pull_policy === 'never') return false;
    const isLacking = known.some(
      ({ login, details }) =>
        runsOn(login.id)(service) && !details.images.has(imageOf(model, service)),
    );
    return options.pull === true || service.pull_policy === 'always' || isLacking;
  };
  const allPaths = new Set(copied.files.map(({ path }) => path));
  const composeFiles = copied.files.filter(({ kind }) => kind === 'input').map(({ path }) => path);
  const contents = Object.fromEntries(
    model.services.flatMap((service) => {
      const hash = contentHash(project, service);
      return hash === undefined ? [] : [[service.name, hash] as const];
    }),
  );
  return known.map(({ login, survey, details }) => {
    const own = services.filter(runsOn(login.id));
    // A host that gets no service keeps its files as they are.
    const wanted = filesFor(model, model.services.filter(runsOn(login.id)), copied.files, details);
    const changes =
      own.length > 0
        ? fileChanges(wanted, allPaths, details.files, survey.notes?.files)
        : fileChanges([], new Set(), new Map());
    const builds = new Map<Service, string>();
    for (const builder of own.flatMap((service) => builderOf(model, service) ?? [])) {
      const image = imageOf(model, builder);
      const hash = buildHash(model, builder, copied.files);
      const isCurrent = survey.notes?.builds[image] === hash && details.images.has(image);
      if (!isCurrent || options.build || builder.pull_policy === 'build') builds.set(builder, hash);
    }
    const pulls = own.filter(needsPull);
    const changed = [...changes.written.map(({ path }) => path), ...changes.deleted];
    const noted = survey.notes?.contents ?? {};
    const seesChange = (service: Service): boolean =>
      (Object.hasOwn(contents, service.name) && contents[service.name] !== noted[service.name]) ||
      bindsOf(model, service).some(({ source }) =>
        changed.some((path) => {
          const file = join(model.root, path);
          // The settings of Compose count through their hash, unless the file itself is mounted.
          return composeFiles.includes(path) ? source === file : isWithin(source, file);
        }),
      );
    const existing = new Set(survey.containers.map(({ id }) => id));
    const outdated = new Set([
      ...(survey.notes?.outdated ?? []).filter((id) => existing.has(id)),
      ...model.services
        .filter(seesChange)
        .flatMap(({ name }) => replicasIn(survey.containers, name).map(({ id }) => id)),
    ]);
    const newImages = new Set(
      [...builds.keys(), ...pulls].map((service) => imageOf(model, service)),
    );
    return {
      ...survey,
      ...details,
      login,
      services: own,
      changes,
      contents: { ...noted, ...contents },
      builds,
      pulls,
      newImages,
      outdated,
    };
  });
}
