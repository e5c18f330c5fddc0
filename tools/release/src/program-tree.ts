// The folder that the Debian package and the archive install: Skein with its own Node and nats-server, since most supported distributions
// have none or one that is too old.

import { chmodSync, cpSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import {
  nodeArchitectures,
  put,
  readJson,
  type Architecture,
  type Component,
  type Job,
  type Run,
} from './job';

export interface ProgramTree {
  readonly folder: string;
  readonly architecture: Architecture;
  readonly components: readonly Component[];
}

type Clone = { readonly home: string; readonly run: Run };

/** Returns the path of the pinned Node for a processor type, in Node's words. */
export const pinnedNode = (clone: Clone, arch: string): Promise<string> =>
  provided(clone, 'node-26', arch);

export function provided({ home, run }: Clone, name: string, arch: string): Promise<string> {
  const wanted = arch === process.arch ? name : `${name}-${arch}`;
  return run(process.execPath, [join(home, 'tools/setup/provide.mjs'), wanted]);
}

/** Copies the build, without Node and nats-server. */
export async function copyBuild({ home, run }: Job, folder: string, arch: string = process.arch) {
  await run(process.execPath, [join(home, 'tools/program-folder.mjs'), folder, arch]);
}

export async function makeProgramTree(job: Job, architecture: Architecture): Promise<ProgramTree> {
  const arch = nodeArchitectures[architecture];
  const folder = join(job.work, architecture, 'skein');
  const node = await pinnedNode(job, arch);
  await copyBuild(job, folder, arch);
  const parts = {
    nats: dirname(await provided(job, 'nats-portable', arch)),
    runtime: dirname(dirname(node)),
  };
  const filter = (path: string): boolean => !['PINNED', 'README.md'].includes(basename(path));
  for (const [place, from] of Object.entries(parts))
    cpSync(from, join(folder, place), { recursive: true, filter });
  symlinkSync('runtime/bin/node', join(folder, 'node'));

  const places = ['dist', ...Object.keys(parts)].map((place) => join(folder, place));
  const components = places.flatMap((place) => readJson<Component[]>(place, 'components.json'));
  const notices = [join(folder, 'LICENSE'), ...places.map((place) => join(place, 'LICENSES.txt'))];
  const texts = notices.map((path) => readFileSync(path, 'utf8'));
  for (const path of notices) rmSync(path);
  put(join(folder, 'LICENSES.txt'), `==== Skein ${job.build.version}\n\n${texts.join('\n')}`);
  setModes(folder);
  const koffi = koffiBuild(folder, arch);
  return { folder, architecture, components: [...components, koffi] };
}

/** koffi's addon for one processor type is a package of its own, under the license of koffi. */
function koffiBuild(folder: string, arch: string): Component {
  const name = `@koromix/koffi-linux-${arch}`;
  const manifest = join(folder, 'node_modules', name, 'package.json');
  const { version, license } = readJson<{ version: string; license: string }>(manifest);
  return { name, version, license, purl: `pkg:npm/${name.replace('@', '%40')}@${version}` };
}

const programs = [
  /\/(bin\/skein|skein\/(skein|runtime\/bin\/node|nats\/(lib\/)?nats-server))$/,
  /\/deploy\/keepalived\/skein-\w+$/,
];

/** Sets modes that do not depend on the umask or the clone. Only programs are executable. */
export function setModes(folder: string): void {
  chmodSync(folder, 0o755);
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) setModes(path);
    else if (entry.isFile())
      chmodSync(path, programs.some((program) => program.test(path)) ? 0o755 : 0o644);
  }
}
