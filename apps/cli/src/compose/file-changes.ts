// Decides which files a host gets. Invariant (P11): Skein replaces or deletes only a file that it
// has written, and that nobody has changed since. Pure.

import { createHash } from 'node:crypto';
import { join, resolve } from 'node:path';
import { ownerOnly, type CopiedFile } from './copied-files';
import { builderOf, isWithin, secretFilesOf, type Model, type Service } from './model';
import type { Project } from './project';
import type { HostDetails, Notes } from './survey';

export interface FileChanges {
  readonly written: readonly CopiedFile[];
  /** These have the right content. */
  readonly withOtherMode: readonly CopiedFile[];
  readonly deleted: readonly string[];
  /** The host has another version, which is not Skein's. They are among `written`. */
  readonly conflicts: readonly string[];
  /** Changed on the host, and not here. So they stay. */
  readonly kept: readonly string[];
  /** The host's notes afterwards. */
  readonly notes: Notes['files'];
}

/** Leaves out the secrets that none of the host's services uses. */
export function filesFor(
  model: Model,
  services: readonly Service[],
  files: readonly CopiedFile[],
  { owner }: Pick<HostDetails, 'owner'>,
): CopiedFile[] {
  const builders = services.flatMap((service) => builderOf(model, service) ?? []);
  const used = new Set([...services, ...builders].flatMap((own) => secretFilesOf(model, own)));
  // A secret keeps its mode only in a closed folder, so that a container's user can read it.
  const isOpen = owner !== undefined && (owner.mode & 0o011) !== 0;
  return files.flatMap((file) => {
    if (file.kind !== 'secret') return file;
    if (!used.has(join(model.root, file.path))) return [];
    return isOpen ? { ...file, mode: ownerOnly } : file;
  });
}

/** `all` has the paths of the project, with those that this host does not get. */
export function fileChanges(
  wanted: readonly CopiedFile[],
  all: ReadonlySet<string>,
  found: HostDetails['files'],
  noted: Notes['files'] = {},
): FileChanges {
  const before = new Map(Object.entries(noted));
  const isAsWritten = (path: string): boolean => found.get(path) === before.get(path)?.hash;
  const isSame = ({ path, hash }: CopiedFile): boolean => found.get(path) === hash;
  const differing = wanted.filter((file) => !isSame(file));
  const foreign = differing.filter(({ path }) => found.has(path) && !isAsWritten(path));
  // Compose must read the files that the plan was made from.
  const kept = foreign.filter(
    ({ path, hash, kind }) => kind !== 'input' && before.get(path)?.hash === hash,
  );
  const after = new Map([...before].filter(([path]) => all.has(path)));
  for (const { path, hash, mode } of wanted) after.set(path, { hash, mode });
  const hasOtherMode = (file: CopiedFile): boolean =>
    isSame(file) && before.get(file.path)?.mode !== file.mode && !file.hash.startsWith('link-');
  return {
    written: differing.filter((file) => !kept.includes(file)),
    withOtherMode: wanted.filter(hasOtherMode),
    deleted: [...before.keys()].filter((path) => !all.has(path) && isAsWritten(path)),
    conflicts: foreign.filter((file) => !kept.includes(file)).map(({ path }) => path),
    kept: kept.map(({ path }) => path),
    notes: Object.fromEntries(after),
  };
}

/** Returns a hash of all that the image of a service is built from. */
export function buildHash(model: Model, { build }: Service, files: readonly CopiedFile[]): string {
  const hash = createHash('sha256').update(JSON.stringify(build).replaceAll(model.root, ''));
  const context = build?.context ?? '';
  const others = Object.values(build?.['additional_contexts'] ?? {}).map(String);
  const dockerfile = resolve(context, String(build?.['dockerfile'] ?? 'Dockerfile'));
  for (const { path, hash: own, mode, kind } of files) {
    const isUsed = [context, dockerfile, ...others].some((place) =>
      isWithin(place, join(model.root, path)),
    );
    // A change of a label must not build the images of all services again.
    const isComposeFile = kind === 'input' && mode !== ownerOnly;
    if (isUsed && !isComposeFile) hash.update(`${path}\0${own}\0${mode}\0`);
  }
  return hash.digest('hex');
}

/**
 * Returns a hash of the service's configs and secrets that are no files, if it has any. Compose
 * puts them into a new container, and does not notice when they change.
 */
export function contentHash({ model, folder }: Project, service: Service): string | undefined {
  const sources = [
    ...service.configs.map(({ source }) => model.configs[source]),
    ...service.secrets.map(({ source }) => model.secrets[source]),
  ];
  const contents = sources.flatMap(({ content, environment = '' } = { name: '' }) => {
    return content ?? folder.variables[environment] ?? folder.savedVariables[environment] ?? [];
  });
  if (contents.length === 0) return undefined;
  return createHash('sha256').update(JSON.stringify(contents)).digest('hex');
}
