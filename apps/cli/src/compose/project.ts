// Opens a project for a command: logs in to its hosts, and lets one host's Compose read its files.

import { basename } from 'node:path';
import { listed } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import { packTar } from 'modern-tar/fs';
import { script, ScriptFailure } from '../ssh/ssh';
import { inputFiles } from './copied-files';
import { composeNeeded, withLogins, type Login, type Logins } from './logins';
import { findService, parseModel, type Model } from './model';
import { readProjectFolder, type ProjectFolder, type ProjectOptions } from './project-folder';
import { refusal } from './refusal';

/** What each command of `skein compose` gets. */
export interface CommonOptions {
  readonly project: ProjectOptions;
  readonly host?: readonly string[];
}

export interface Project {
  readonly folder: ProjectFolder;
  /** Has the services of the profiles that are on, and the named ones. */
  readonly model: Model;
  /** The names of the services of all profiles. Undefined if Compose cannot tell them. */
  readonly allServices: readonly string[] | undefined;
  /** The options of Compose that choose the files and the profiles. */
  readonly words: readonly string[];
  /** What Compose has warned of, such as a variable that is not set. */
  readonly warnings: readonly string[];
}

/** The files are read in a temporary folder below this one, which only root can open. */
export const runFolder = '/run/skein-compose';
/** Folders above the project, so that a path like `../shared` can be told from an absolute one. */
const parents = 'a/b/c/d/e/f';
const maxNamed = 20;

export function withHosts<Result>(
  options: CommonOptions,
  work: (logins: Logins, folder: ProjectFolder) => Promise<Result>,
): Promise<Result> {
  const folder = readProjectFolder(options.project, process.cwd(), process.env);
  const typed = [...(options.project.host ?? []), ...(options.host ?? [])];
  return withLogins(typed, (logins) => work(logins, folder));
}

/**
 * Returns the variables of this process as the text of an env file. Compose reads it first, so that
 * the other env files can use them, and last, so that they win.
 */
export function variablesText({ variables }: ProjectFolder): string {
  const escaped = (value: string): string =>
    value
      .replaceAll(/["$\\]/g, '\\$&')
      .replaceAll('\n', '\\n')
      .replaceAll('\r', '\\r');
  return Object.entries(variables)
    .map(([name, value]) => `${name}="${escaped(value)}"\n`)
    .join('');
}

export async function readProject(
  { open }: Logins,
  folder: ProjectFolder,
  { projectName, profile = [] }: ProjectOptions,
  named: readonly string[],
): Promise<Project> {
  const reader = open.find(({ hasCompose }) => hasCompose);
  if (reader === undefined)
    throw refusal(
      `None of these hosts has ${composeNeeded}`,
      'Install it on those that run the project.',
    );
  const wordsFor = (profiles: readonly string[]): string[] => [
    ...folder.composeFiles.flatMap((file) => ['--file', file]),
    ...folder.envFiles.flatMap((file) => ['--env-file', file]),
    ...profiles.flatMap((name) => ['--profile', name]),
  ];
  const read = async (profiles: readonly string[]): Promise<Project> => {
    const words = wordsFor(profiles);
    const name = projectName === undefined ? [] : ['--project-name', projectName];
    return { folder, words, ...(await readModel(reader, folder, [...name, ...words])) };
  };
  const project = await read(profile);
  const lacking = named.filter((name) => findService(project.model, name) === undefined);
  // As for Compose, naming a service turns its profile on.
  const isOfProfile = lacking.some((name) => project.allServices?.includes(name));
  return isOfProfile ? read(['*']) : project;
}

export function demandServices(known: readonly string[], named: readonly string[]): void {
  const unknown = named.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  const message = `The project has no service '${unknown}'`;
  const hint = `Its services are ${listed([...new Set(known)].sort(), maxNamed)}.`;
  throw new SkeinError('service_not_found', message, { hint });
}

async function readModel(
  { ssh, id }: Login,
  folder: ProjectFolder,
  words: readonly string[],
): Promise<Pick<Project, 'model' | 'allServices' | 'warnings'>> {
  // Compose names a project after its folder.
  const place = `${parents}/${basename(folder.root)}`;
  const ownPaths = new RegExp(`${runFolder}/read\\.\\w+/${RegExp.escape(place)}/?`, 'g');
  const archive = packTar([
    { type: 'content', target: 'variables', content: variablesText(folder) },
    ...(await inputFiles(folder)).map(
      ({ source, path }) => ({ type: 'file', source, target: `${place}/${path}` }) as const,
    ),
  ]);
  const output = await ssh
    .runAtOnce(
      script`mkdir -p -m 700 ${runFolder}; own=$(mktemp -d ${runFolder}/read.XXXXXX)
        trap 'rm -rf "$own"' EXIT; trap exit HUP PIPE; tar -xm -C "$own"; cd "$own"/${place}
        compose() { docker compose --env-file "$own/variables" ${words} --env-file "$own/variables" "$@"; }
        compose --profile '*' config --services >"$own/all" 2>/dev/null & listing=$!
        model=$(compose config --format json 2>"$own/said") || { cat "$own/said" >&2; exit 1; }
        wait $listing || : >"$own/all"
        echo "$own"; echo all $(cat "$own/all"); tr '\n' '\t' <"$own/said"; printf '\n%s' "$model"`,
      archive,
    )
    .catch((thrown: unknown) => {
      if (!(thrown instanceof ScriptFailure)) throw thrown;
      throw refusal(
        `Compose on ${id} refuses the project: ${thrown.output.replaceAll(ownPaths, '')}`,
        'It reads the files of this machine, and no file that only a host has.',
      );
    });
  const [own = '', all = '', said = '', ...lines] = output.split('\n');
  const allServices = all.split(' ').slice(1);
  const model = parseModel(lines.join('\n'), `${own}/${place}`);
  const messages = said.split('\t').filter(Boolean).map(messageOf);
  const warnings = [...new Set(messages)].map(
    (text) => `Compose: ${text.replaceAll(ownPaths, '')}`,
  );
  return { model, warnings, allServices: allServices.length > 0 ? allServices : undefined };
}

/** Leaves out the time and the level of a line that Compose has logged. */
function messageOf(line: string): string {
  return /msg="(.*)"$/.exec(line)?.[1]?.replaceAll('\\"', '"') ?? line;
}
