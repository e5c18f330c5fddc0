// The image that runs a worker on a host without a package, as a file for `docker load`.

import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { digestOf, nodeArchitectures, put, readJson, writeTar } from './job';
import type { Component, Job, Package } from './job';
import { provided, type ProgramTree } from './program-tree';

/** The first two lead all files that must last into one folder. */
const links = {
  'var/lib': '/data',
  'etc/skein': '/data/settings',
  'var/run': '/run',
  'usr/local/bin/skein': '/opt/skein/skein',
  'usr/local/bin/node': '/opt/skein/node',
  'usr/local/bin/journalctl': 'systemctl',
};

export async function makeWorkerImage(job: Job, program: ProgramTree): Promise<Package> {
  const { architecture } = program;
  const folder = join(job.work, architecture, 'image');
  const root = join(folder, 'root');
  const list = await provided(job, 'worker-system', nodeArchitectures[architecture]);
  mkdirSync(folder);
  await job.run('cp', ['-a', dirname(list), root]);
  for (const name of ['PINNED', 'components.json', 'LICENSES.txt']) rmSync(join(root, name));
  addSkein(job, program, root);

  await writeTar(job, join(folder, 'layer.tar'), root, ['.']);
  const config = configOf(job, program, digestOf('sha256', join(folder, 'layer.tar')));
  const tags = [job.build.version, 'latest'].map((tag) => `skein:${tag}`);
  const manifest = [{ Config: 'config.json', RepoTags: tags, Layers: ['layer.tar'] }];
  put(join(folder, 'config.json'), JSON.stringify(config));
  put(join(folder, 'manifest.json'), JSON.stringify(manifest));

  const name = `skein-${job.build.version}-linux-${architecture}.image.tar.gz`;
  const compression = `--use-compress-program=gzip --no-name ${job.isQuick ? '-1' : '-9'}`;
  const members = ['manifest.json', 'config.json', 'layer.tar'];
  await writeTar(job, join(job.out, name), folder, [compression, ...members]);
  return { name, components: [...program.components, ...readJson<Component[]>(list)] };
}

function addSkein(job: Job, program: ProgramTree, root: string): void {
  const home = join(root, 'opt/skein');
  cpSync(program.folder, home, { recursive: true, verbatimSymlinks: true });
  // Only managers need it.
  rmSync(join(home, 'nats'), { recursive: true });
  // The supervisor reads the units. In this place they count as those of a package.
  const units = join(root, 'usr/lib/systemd/system');
  rmSync(units, { recursive: true, force: true });
  renameSync(join(home, 'deploy/systemd'), units);
  const script = (name: string): Buffer => readFileSync(join(job.home, 'deploy/worker', name));
  for (const name of ['systemctl', 'modprobe', 'outlive'])
    put(join(root, 'usr/local/bin', name), script(name), 0o755);
  put(join(home, 'deploy/worker/boot-plugin'), script('boot-plugin'));
  put(join(root, 'etc/skein-worker-container'), '');
  put(join(root, 'etc/passwd'), 'root:x:0:0:root:/root:/bin/sh\n');
  for (const [path, target] of Object.entries(links)) {
    rmSync(join(root, path), { recursive: true, force: true });
    symlinkSync(target, join(root, path));
  }
  mkdirSync(join(root, 'var/cache/skein-cli'), { recursive: true, mode: 0o700 });
}

const configOf = ({ build }: Job, { architecture }: ProgramTree, layerDigest: string) => ({
  architecture,
  os: 'linux',
  created: new Date(build.committedAt * 1_000).toISOString(),
  config: {
    Entrypoint: ['skein', 'worker'],
    Env: ['PATH=/usr/local/bin:/usr/sbin:/usr/bin'],
    Labels: { 'org.opencontainers.image.version': build.version },
  },
  rootfs: { type: 'layers', diff_ids: [`sha256:${layerDigest}`] },
});
