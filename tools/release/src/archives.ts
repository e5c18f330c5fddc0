// The packages for machines without apt: a plain archive for each processor type, and the npm package.

import { cpSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { put, readJson, writeTar, type Component, type Job, type Package } from './job';
import { copyBuild, setModes, type ProgramTree } from './program-tree';

/** It unpacks to a folder `skein`. */
export async function makeArchive(job: Job, program: ProgramTree): Promise<Package> {
  const name = `skein-${job.build.version}-linux-${program.architecture}.tar.gz`;
  const compression = `--use-compress-program=gzip --no-name ${job.isQuick ? '-1' : '-9'}`;
  await writeTar(job, join(job.out, name), dirname(program.folder), [compression, 'skein']);
  return { name, components: program.components };
}

/** What only a clone needs. */
const unpublished = ['private', 'workspaces', 'scripts', 'devDependencies', 'overrides'];

export async function makeNpmPackage(job: Job): Promise<Package> {
  const folder = join(job.work, 'npm/skein');
  await copyBuild(job, folder);
  // npm installs them for the user's machine.
  rmSync(join(folder, 'node_modules'), { recursive: true });
  cpSync(join(job.home, 'README.md'), join(folder, 'README.md'));
  const fields = Object.entries(readJson<object>(job.home, 'package.json'));
  const kept = Object.fromEntries(fields.filter(([field]) => !unpublished.includes(field)));
  const manifest = { ...kept, version: job.build.version };
  put(join(folder, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
  setModes(folder);
  const name = await job.run('npm', ['pack', '--silent', '--pack-destination', job.out], folder);
  return { name, components: readJson<Component[]>(folder, 'dist/components.json') };
}
