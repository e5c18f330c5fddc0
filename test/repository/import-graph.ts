// The real import graph of the repository, read from its sources with TypeScript's own scanner, and the rule that each
// kind of project depends only on kinds below it.

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import ts from 'typescript';

export type Tag =
  | 'core'
  | 'contract'
  | 'adapter'
  | 'domain'
  | 'platform'
  | 'simulation'
  | 'proof'
  | 'page'
  | 'app'
  | 'commands';

/** What each kind may import, besides itself being what it is. */
const allowed: Readonly<Record<Tag, readonly Tag[]>> = {
  core: ['core'],
  contract: ['core', 'contract'],
  adapter: ['core', 'contract', 'adapter'],
  domain: ['core', 'contract', 'adapter', 'domain'],
  platform: ['core', 'contract', 'adapter', 'platform'],
  simulation: ['core', 'contract', 'adapter', 'domain', 'platform', 'simulation'],
  proof: ['core', 'contract', 'adapter', 'domain', 'platform', 'simulation'],
  page: ['core', 'contract'],
  app: ['core', 'contract', 'adapter', 'domain', 'platform', 'commands'],
  commands: ['core', 'contract', 'adapter', 'domain', 'platform', 'simulation', 'proof'],
};

export interface Project {
  /** `libs/consensus/raft`, `apps/ipam`. */
  readonly root: string;
  readonly tag: Tag;
}

export interface Import {
  readonly file: string;
  readonly specifier: string;
}

export function readProjects(repository: string): Project[] {
  const below = (root: string): Project[] => {
    const path = join(repository, root, 'project.json');
    if (!existsSync(path)) {
      const entries = readdirSync(join(repository, root), { withFileTypes: true });
      return entries.flatMap((one) => (one.isDirectory() ? below(`${root}/${one.name}`) : []));
    }
    const { tags } = JSON.parse(readFileSync(path, 'utf8')) as { tags: string[] };
    const tag = tags.find((one) => one.startsWith('type:'))?.slice(5) as Tag;
    if (!(tag in allowed)) throw new Error(`${path} has no type: tag`);
    return [{ root, tag }];
  };
  return ['libs', 'apps', 'lab'].flatMap(below);
}

/** Of the project's files, without its tests unless `withTests` says so. */
export function readImports(repository: string, project: Project, withTests = false): Import[] {
  const files = sourceFiles(join(repository, project.root, 'src'));
  return files.flatMap((path) => {
    if (!withTests && isTest(path)) return [];
    const { importedFiles } = ts.preProcessFile(readFileSync(path, 'utf8'), true, true);
    const file = relative(repository, path);
    return importedFiles.map(({ fileName }) => ({ file, specifier: fileName }));
  });
}

export function sourceFiles(folder: string): string[] {
  return readdirSync(folder).flatMap((name) => {
    const path = join(folder, name);
    if (statSync(path).isDirectory()) return name === 'generated' ? [] : sourceFiles(path);
    return /\.tsx?$/.test(name) ? [path] : [];
  });
}

export const isTest = (path: string): boolean => path.endsWith('.test.ts');

/** Root of the project that a specifier reaches into; null for packages and for files of the same project. */
function targetOf({ file, specifier }: Import, projects: readonly Project[]): string | null {
  if (specifier.startsWith('@skein/')) {
    const name = `/${specifier.split('/')[1]}`;
    return (
      projects.find(({ root }) => root.endsWith(name) && !root.startsWith('apps/'))?.root ?? name
    );
  }
  if (!specifier.startsWith('.')) return null;
  const path = join(file, '..', specifier);
  const target = projects.find(({ root }) => path.startsWith(`${root}/`))?.root ?? path;
  return file.startsWith(`${target}/`) ? null : target;
}

/** One line an import that breaks the direction, a deep import, or a node builtin in a pure core. */
export function violations(
  project: Project,
  imports: readonly Import[],
  projects: readonly Project[],
): string[] {
  return imports.flatMap((one) => {
    const { file, specifier } = one;
    if (['core', 'page'].includes(project.tag) && specifier.startsWith('node:'))
      return [`${file}: a ${project.tag === 'core' ? 'pure core' : 'page'} imports ${specifier}`];
    if (/^@skein\/[^/]+\//.test(specifier)) return [`${file}: deep import ${specifier}`];
    const target = targetOf(one, projects);
    if (target === null || target === project.root) return [];
    const found = projects.find(({ root }) => root === target);
    if (found === undefined) return [`${file}: ${specifier} is no project`];
    return allowed[project.tag].includes(found.tag) || mayRunApp(project, found, specifier)
      ? []
      : [`${file}: ${project.tag} ${project.root} imports ${found.tag} ${found.root}`];
  });
}

/** The lab runs the controllers of apps, and `single` their services. */
function mayRunApp({ root }: Project, { tag }: Project, specifier: string): boolean {
  if (tag !== 'app') return false;
  if (root === 'apps/single') return specifier.endsWith('/service');
  return root.startsWith('lab/') && specifier.endsWith('.controller');
}

/** Cycles between projects or files, each as a path. */
export function cycles(edges: ReadonlyMap<string, ReadonlySet<string>>): string[] {
  const found: string[] = [];
  const done = new Set<string>();
  const visit = (root: string, path: string[]): void => {
    if (path.includes(root)) {
      found.push([...path.slice(path.indexOf(root)), root].join(' → '));
      return;
    }
    if (done.has(root)) return;
    for (const next of edges.get(root) ?? []) visit(next, [...path, root]);
    done.add(root);
  };
  for (const root of edges.keys()) visit(root, []);
  return found;
}

export function projectEdges(
  repository: string,
  projects: readonly Project[],
): Map<string, Set<string>> {
  return new Map(
    projects.map((project) => {
      const targets = readImports(repository, project).map((one) => targetOf(one, projects));
      return [
        project.root,
        new Set(targets.filter((root): root is string => root !== null && root !== project.root)),
      ];
    }),
  );
}

/** Imports between source files, tests and `import type` included. Imports of packages are left out. */
export function fileEdges(
  repository: string,
  projects: readonly Project[],
): Map<string, Set<string>> {
  const imports = projects.flatMap((project) => readImports(repository, project, true));
  const edges = new Map<string, Set<string>>();
  for (const one of imports) {
    const target = fileOf(repository, one, projects);
    if (target === null) continue;
    const known = edges.get(one.file);
    if (known === undefined) edges.set(one.file, new Set([target]));
    else known.add(target);
  }
  return edges;
}

function fileOf(repository: string, one: Import, projects: readonly Project[]): string | null {
  const { file, specifier } = one;
  const path = specifier.startsWith('@skein/')
    ? `${targetOf(one, projects)}/src`
    : join(file, '..', specifier);
  if (!specifier.startsWith('.') && !specifier.startsWith('@skein/')) return null;
  const endings = ['.ts', '.tsx', '/index.ts'];
  const found = endings.find((ending) => existsSync(join(repository, `${path}${ending}`)));
  return found === undefined ? null : `${path}${found}`;
}
