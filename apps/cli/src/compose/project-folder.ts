// The project on this machine: its folder, and the files and variables that Compose reads. A host's
// Compose interprets them. They are opened here only to learn what that host needs.

import { existsSync, statSync } from 'node:fs';
import { dirname, isAbsolute, join, relative, resolve } from 'node:path';
import { parseEnv } from 'node:util';
import { readText } from '@skein/machine';
import { parseAllDocuments } from 'yaml';
import { refusal } from './refusal';

/** The options before the name of the command, which mean what they do for Compose. */
export interface ProjectOptions {
  readonly file?: readonly string[];
  readonly projectName?: string;
  readonly profile?: readonly string[];
  readonly envFile?: readonly string[];
  readonly host?: readonly string[];
}

/** All its paths but `root` are relative to `root`. */
export interface ProjectFolder {
  /** The folder that is copied. */
  readonly root: string;
  readonly composeFiles: readonly string[];
  /** Those for `--env-file`. */
  readonly envFiles: readonly string[];
  /** All files that Compose reads, each with whether it holds variables. */
  readonly inputs: ReadonlyMap<string, { readonly isSecret: boolean }>;
  /** The variables of this process that the files use. */
  readonly variables: Readonly<Record<string, string>>;
  /** Those of `envFiles`, as they are written there. */
  readonly savedVariables: NodeJS.Dict<string>;
}

const usualNames = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
const overrideNames = ['compose', 'docker-compose'].flatMap((name) => [
  `${name}.override.yml`,
  `${name}.override.yaml`,
]);
/** A host has its own values for these, and they win. */
const ofHost = new Set(['HOME', 'LOGNAME', 'PATH', 'PWD', 'SHELL', 'USER']);

const isFile = (path: string): boolean =>
  statSync(path, { throwIfNoEntry: false })?.isFile() === true;

export const isOutside = (path: string): boolean => isAbsolute(path) || /^\.\.(\/|$)/.test(path);

export function readProjectFolder(
  options: ProjectOptions,
  cwd: string,
  environment: NodeJS.ProcessEnv,
): ProjectFolder {
  const givenEnvFiles = options.envFile?.map((file) => resolve(cwd, file));
  const settingsFiles = (givenEnvFiles ?? [join(cwd, '.env')]).filter(isFile);
  const saved = settingsFiles.map((file) => parseEnv(readText(file))['COMPOSE_FILE']);
  const named =
    options.file ?? (environment['COMPOSE_FILE'] || saved.findLast(Boolean))?.split(':');
  const files = named?.map((file) => resolve(cwd, file)) ?? usualFiles(cwd);
  const projectDir = dirname(files[0]!);
  // `-f deploy/compose.yml` copies the whole repository, which that file may build from.
  const root = isOutside(relative(cwd, projectDir)) ? projectDir : cwd;
  const ownEnvFiles = [join(projectDir, '.env'), ...(saved.some(Boolean) ? settingsFiles : [])];
  const envFiles = givenEnvFiles ?? [...new Set(ownEnvFiles)].filter(isFile);
  const found = new Inputs(root);
  for (const file of envFiles) found.add(file, { isSecret: true, isRequired: true });
  for (const file of files) found.addComposeFile(file, projectDir);
  const used = [...found.variables, 'COMPOSE_PROFILES', 'COMPOSE_PROJECT_NAME'];
  const variables = used.flatMap((name) => {
    const value = Object.hasOwn(environment, name) ? environment[name] : undefined;
    return value === undefined || ofHost.has(name) ? [] : [[name, value] as const];
  });
  return {
    root,
    composeFiles: files.map((file) => relative(root, file)),
    envFiles: envFiles.map((file) => relative(root, file)),
    inputs: found.files,
    variables: Object.fromEntries(variables),
    savedVariables: parseEnv(envFiles.map((file) => readText(file)).join('\n')),
  };
}

/** As Compose does, looks in the folders above too. */
function usualFiles(cwd: string): string[] {
  for (let folder = cwd; ; folder = dirname(folder)) {
    const first = (names: readonly string[]): string[] =>
      names
        .map((name) => join(folder, name))
        .filter(existsSync)
        .slice(0, 1);
    const main = first(usualNames);
    if (main.length > 0) return [...main, ...first(overrideNames)];
    if (folder === dirname(folder))
      throw refusal(
        `No Compose file in ${cwd} or above`,
        "Run this in the project's folder, or name the file: skein compose -f FILE …",
      );
  }
}

type Mapping = Readonly<Record<string, unknown>>;

const mappingOf = (value: unknown): Mapping =>
  typeof value === 'object' && value !== null ? (value as Mapping) : {};

/** Takes a path, an object with `path`, or a list of either. */
function pathsIn(value: unknown): string[] {
  return [value].flat().flatMap((item) => {
    const paths = typeof item === 'string' ? [item] : [mappingOf(item)['path']].flat();
    return paths.filter((path) => typeof path === 'string');
  });
}

/** Returns the entries without a value, which Compose takes from its own environment. */
function passedOn(value: unknown): string[] {
  if (Array.isArray(value)) return value.map(String).filter((entry) => !entry.includes('='));
  return Object.entries(mappingOf(value)).flatMap(([name, own]) => (own === null ? name : []));
}

class Inputs {
  readonly files = new Map<string, { isSecret: boolean }>();
  readonly variables = new Set<string>();

  constructor(private readonly root: string) {}

  /** Returns the text of a file that is new. Compose reports the others that are missing. */
  add(file: string, kind: { isSecret: boolean; isRequired?: boolean }): string | undefined {
    const path = relative(this.root, file);
    if (this.files.has(path) || (!kind.isRequired && !isFile(file))) return undefined;
    const text = readText(file);
    if (isOutside(path))
      throw refusal(
        `${file} is outside of ${this.root}, which is the folder that the hosts get`,
        'Move it there. Or run this in a folder that has both, and name the Compose file with -f.',
      );
    this.files.set(path, { isSecret: kind.isSecret });
    for (const [, name] of text.replaceAll('$$', '').matchAll(/\$\{?([a-z_]\w*)/gi))
      this.variables.add(name!);
    // In an env file, a name alone takes the value that Compose has.
    const alone = kind.isSecret ? text.matchAll(/^\s*(?:export\s+)?([a-z_]\w*)\s*$/gim) : [];
    for (const [, name] of alone) this.variables.add(name!);
    return text;
  }

  /** `base` is the folder at which its relative paths begin. */
  addComposeFile(file: string, base: string, isRequired = true): void {
    const text = this.add(file, { isSecret: false, isRequired }) ?? '';
    // Compose reports the mistakes in a file.
    const documents = parseAllDocuments(text, { merge: true, logLevel: 'silent' });
    for (const document of documents.filter(({ errors }) => errors.length === 0))
      this.#addNamedIn(mappingOf(document.toJS({ maxAliasCount: -1 })), base);
  }

  #addNamedIn({ include = [], services, secrets, configs }: Mapping, base: string): void {
    // An absolute path means a file of the host.
    const filesOf = (value: unknown): string[] =>
      pathsIn(value).flatMap((path) => (isAbsolute(path) ? [] : join(base, path)));
    for (const entry of [include].flat()) {
      const included = filesOf(entry);
      const own = dirname(included[0] ?? base);
      for (const file of included) this.addComposeFile(file, own, false);
      for (const file of [join(own, '.env'), ...filesOf(mappingOf(entry)['env_file'])])
        this.add(file, { isSecret: true });
    }
    for (const service of Object.values(mappingOf(services)).map(mappingOf)) {
      for (const file of filesOf(service['env_file'])) this.add(file, { isSecret: true });
      for (const file of filesOf(service['label_file'])) this.add(file, { isSecret: false });
      for (const file of filesOf(mappingOf(service['extends'])['file']))
        this.addComposeFile(file, dirname(file), false);
      const passed = [service['environment'], mappingOf(service['build'])['args']];
      for (const name of passed.flatMap(passedOn)) this.variables.add(name);
    }
    for (const source of [secrets, configs].flatMap((all) => Object.values(mappingOf(all)))) {
      const name = mappingOf(source)['environment'];
      if (typeof name === 'string') this.variables.add(name);
    }
  }
}
