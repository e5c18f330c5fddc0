// Finds out what a host has of a project. It changes nothing.

import { dirname, join, relative } from 'node:path';
import { listed } from '@skein/basics';
import * as z from 'zod';
import { script } from '../ssh/ssh';
import { parseContainer, type Container } from './container';
import type { CopiedFile } from './copied-files';
import type { Login } from './logins';
import { bindsOf, findService, imageOf, projectLabel, type Model } from './model';
import type { Project } from './project';
import { refusal } from './refusal';

/** What Skein remembers of a project on a host. Without it, Skein replaces no file there. */
const notesSchema = z.object({
  folder: z.string(),
  /** By path: the files as Skein has written them. */
  files: z.record(z.string(), z.object({ hash: z.string(), mode: z.int() })),
  /** By image: a hash of the files and settings from which it was built. */
  builds: z.record(z.string(), z.string()),
  /** By service: a hash of its configs and secrets that are no files. */
  contents: z.record(z.string(), z.string()),
  /** The ids of containers that have started before a file of theirs was replaced. */
  outdated: z.array(z.string()),
});
export type Notes = z.output<typeof notesSchema>;

export const notesFolder = '/var/lib/skein-compose';
export const notesPath = (project: string): string => `${notesFolder}/${project}.json`;
/**
 * Compose hashes some settings only after it has changed them, such as `network_mode: service:…`.
 * Each line of this file has the hash of a container, and that of the settings it was made from.
 */
export const hashesPath = (project: string): string => `${notesFolder}/${project}.hashes`;

export interface HostSurvey {
  readonly id: string;
  readonly containers: readonly Container[];
  readonly networks: readonly {
    readonly id: string;
    readonly driver: string;
    readonly name: string;
  }[];
  /** Those of the project that hold files. Compose creates all of them on each host. */
  readonly volumes: ReadonlySet<string>;
  readonly notes: Notes | undefined;
  readonly equalHashes: ReadonlySet<string>;
}

/** What a host has in place of the things that the project's file names. */
export interface HostDetails {
  /** Its copy of the project's folder. */
  readonly folder: string;
  /** Undefined if the folder does not exist. */
  readonly owner: { readonly uid: number; readonly gid: number; readonly mode: number } | undefined;
  /** By path: the hash of each file, or `folder`. */
  readonly files: ReadonlyMap<string, string>;
  /** By their paths in the model: the sources of mounts that exist. */
  readonly sources: ReadonlyMap<string, 'folder' | 'file'>;
  /** The ids of images by their names. */
  readonly images: ReadonlyMap<string, string>;
  /** By service: the hash that Compose gives its settings on this host. */
  readonly settingsHashes: ReadonlyMap<string, string>;
  /** Those that it gives with `--no-deps`, which differ in some releases. */
  readonly hashesWithoutDependencies: ReadonlyMap<string, string>;
}

/** Returns the lines of a script's output by their first words. */
function sectionsOf(output: string): (word: string) => string[] {
  const lines = output.split('\n');
  return (word) =>
    lines.flatMap((line) => (line.startsWith(`${word} `) ? line.slice(word.length + 1) : []));
}

/** A container may be removed between the list and its inspection, so a failure is tried again. */
function listContainers(project: string): string {
  return script`containers() {
      ids=$(docker ps -aq --filter ${`label=${projectLabel}=${project}`}) || return
      [ -z "$ids" ] || docker container inspect --format 'container {{json .}}' $ids
    }
    found=$(containers 2>/dev/null) || found=$(containers); printf '%s\n' "$found"`;
}

export async function containersOn({ id, ssh }: Login, project: string): Promise<Container[]> {
  const section = sectionsOf(await ssh.runAtOnce(listContainers(project)));
  return section('container').map((text) => parseContainer(id, text));
}

export async function surveyHost({ id, ssh }: Login, model: Model): Promise<HostSurvey> {
  const { name: project } = model;
  const volumes = Object.values(model.volumes).map(({ name }) => name);
  const output = await ssh.runAtOnce(
    `${listContainers(project)}
    ${script`docker network ls --no-trunc --format 'network {{.ID}} {{.Driver}} {{.Name}}'
    for volume in ${volumes}; do
      path=$(docker volume inspect --format '{{.Mountpoint}}' -- "$volume" 2>/dev/null) || continue
      [ -z "$(find "$path" -mindepth 1 -print -quit 2>/dev/null)" ] || echo "volume $volume"
    done
    [ ! -e ${hashesPath(project)} ] || sed 's/^/hashes /' ${hashesPath(project)}
    [ ! -e ${notesPath(project)} ] || sed 's/^/notes /' ${notesPath(project)}`}`,
  );
  const section = sectionsOf(output);
  return {
    id,
    containers: section('container').map((text) => parseContainer(id, text)),
    networks: section('network').map((line) => {
      const [own = '', driver = '', ...name] = line.split(' ');
      return { id: own, driver, name: name.join(' ') };
    }),
    volumes: new Set(section('volume')),
    notes: section('notes').map((text) => parseNotes(id, project, text))[0],
    equalHashes: new Set(section('hashes')),
  };
}

function parseNotes(host: string, project: string, text: string): Notes {
  try {
    return notesSchema.parse(JSON.parse(text));
  } catch {
    throw refusal(
      `${notesPath(project)} on ${host} is damaged`,
      'Delete it. Skein then takes the folder from the containers, and replaces no changed file.',
    );
  }
}

/** Invariant (P11): a project keeps its folder, or `./data` would be a new and empty one. */
export function folderOn({ id, containers, notes }: HostSurvey, project: Project): string {
  const below = dirname(project.folder.composeFiles[0]!);
  const replicas = containers.filter(({ isOneOff }) => !isOneOff);
  const [used, ...others] = new Set(replicas.map(({ workingDir }) => workingDir));
  if (used === undefined) return notes?.folder ?? `/srv/skein/${project.model.name}`;
  if (others.length > 0)
    throw refusal(
      `The containers of ${project.model.name} on ${id} come from several folders: ${listed([used, ...others], 5)}`,
      'Remove those of all folders but one, or choose another name with -p.',
    );
  if (below === '.') return used;
  if (used.endsWith(`/${below}`)) return used.slice(0, -below.length - 1);
  throw refusal(
    `The Compose file is in ${below} here, but in ${used} on ${id}`,
    `Run this command in ${below}.`,
  );
}

/** Returns the host's path for one of the model. A path that the file gives as absolute stays. */
export function hostPathOf(model: Model, folder: string, path: string): string {
  return isRelativePath(model, path) ? join(folder, relative(model.root, path)) : path;
}

/** Whether the path begins at the project's folder, which it may then leave. */
export function isRelativePath({ root }: Model, path: string): boolean {
  return path.startsWith(`${root.split('/').slice(0, 4).join('/')}/`);
}

const hashFiles = `for path; do
    if [ -L "$path" ]; then printf 'link-%s  %s\\0' "$(readlink -- "$path" | sha256sum | cut -c -64)" "$path"
    elif [ -d "$path" ]; then printf 'folder  %s\\0' "$path"; fi
  done; sha256sum -z -- "$@" 2>/dev/null; true`;

export async function detailsOf(
  { ssh }: Login,
  survey: HostSurvey,
  project: Project,
  copied: readonly CopiedFile[],
): Promise<HostDetails> {
  const { model } = project;
  const folder = folderOn(survey, project);
  const images = [...new Set(model.services.map((service) => imageOf(model, service)))];
  const binds = model.services.flatMap((service) => bindsOf(model, service));
  const sources = [...new Set(binds.map(({ source }) => source))];
  const paths = new Set([
    ...copied.map(({ path }) => path),
    ...Object.keys(survey.notes?.files ?? {}),
  ]);
  const [output, hashes] = await Promise.all([
    ssh.runAtOnce(
      script`[ ! -d ${folder} ] || stat -L -c 'owner %u %g %a' ${folder}
        for image in ${images}; do
          echo "image $(docker image inspect --format '{{.Id}}' -- "$image" 2>/dev/null | tr -d '\n')."
        done
        for path in ${sources.map((source) => hostPathOf(model, folder, source))}; do
          if [ -d "$path" ]; then echo source folder
          elif [ -e "$path" ]; then echo source file; else echo source none; fi
        done
        hash() {
          hashes=$(docker compose --project-name ${model.name} --file - --profile '*' config --hash '*')
          echo "$hashes" | sed "s/^/$1 /"
        }
        models=$(cat); model() { printf '%s\n' "$models" | sed -n "$1p"; }
        model 1 | hash hash; [ -z "$(model 2)" ] || model 2 | hash alone`,
      modelsFor(model, folder, survey).join('\n'),
    ),
    ssh.runAtOnce(
      script`[ -d ${folder} ] || exit 0; cd ${folder}; xargs -0 -r sh -c ${hashFiles} sh`,
      [...paths, '.env'].map((path) => `./${path}\0`).join(''),
    ),
  ]);
  const section = sectionsOf(output);
  const [uid, gid, mode] = section('owner')[0]?.split(' ') ?? [];
  const ids = section('image').map((line) => line.slice(0, -1));
  const kinds = section('source');
  const hashesOf = (word: string): Map<string, string> =>
    new Map(section(word).map((line) => line.split(' ') as [string, string]));
  // A link is listed first, and then again with the hash of its target.
  const files = [...hashes.matchAll(/([\w-]+) {2}\.\/([^\0]*)\0/g)].toReversed();
  return {
    folder,
    owner: mode
      ? { uid: Number(uid), gid: Number(gid), mode: Number.parseInt(mode, 8) }
      : undefined,
    files: new Map(files.map(([, hash, path]) => [path!, hash!])),
    sources: new Map(
      sources.flatMap((source, at) =>
        kinds[at] === 'none' ? [] : [[source, kinds[at] as 'folder' | 'file'] as const],
      ),
    ),
    images: new Map(images.flatMap((image, at) => (ids[at] ? [[image, ids[at]] as const] : []))),
    settingsHashes: hashesOf('hash'),
    hashesWithoutDependencies: hashesOf('alone'),
  };
}

/**
 * Returns the project as the host's Compose would have read it in its own folder. If Skein has not
 * made all of its containers there, also the project without its dependencies.
 */
function modelsFor(
  model: Model,
  folder: string,
  { containers, equalHashes }: HostSurvey,
): string[] {
  const onHost = (_: string, value: unknown): unknown =>
    typeof value === 'string'
      ? hostPathOf(model, folder, value).replaceAll(model.root, () => folder)
      : value;
  const own = JSON.parse(model.text, onHost) as { services: Record<string, object> };
  const noted = new Set([...equalHashes].map((pair) => pair.split(' ')[0]));
  const mayBeAlone = ({ service, settingsHash }: Container): boolean =>
    !noted.has(settingsHash) &&
    Object.keys(findService(model, service)?.depends_on ?? {}).length > 0;
  if (!containers.some(mayBeAlone)) return [JSON.stringify(own)];
  const alone = Object.entries(own.services).map(
    ([name, service]) => [name, { ...service, depends_on: undefined }] as const,
  );
  return [own, { ...own, services: Object.fromEntries(alone) }].map((one) => JSON.stringify(one));
}
