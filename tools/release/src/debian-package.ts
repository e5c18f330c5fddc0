// The Debian package of one processor type.

import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { digestOf, filesBelow, put, readJson, writeTar, type Job, type Package } from './job';
import { setModes, type ProgramTree } from './program-tree';

const installedAt = '/usr/lib/skein';
/** skein-upkeep.service makes this folder, for root alone. No user runs code that another could have written. */
const useCache = '[ ! -O /var/cache/skein-cli ] || export NODE_COMPILE_CACHE=/var/cache/skein-cli';
/** `postinst` makes it. */
const snapshot = `${installedAt}/node.snapshot`;
const useSnapshot = `snapshot=; [ ! -r ${snapshot} ] || snapshot=--snapshot-blob=${snapshot}`;

export async function makeDebianPackage(job: Job, program: ProgramTree): Promise<Package> {
  const root = join(job.work, program.architecture, 'debian');
  const home = join(root, installedAt);
  cpSync(program.folder, home, { recursive: true, verbatimSymlinks: true });
  rmSync(join(home, 'skein'));
  const launch = `SKEIN_HOME=${installedAt} exec ${installedAt}/node $snapshot --no-warnings ${installedAt}/dist/cli.js "$@"`;
  put(join(root, 'usr/bin/skein'), `#!/bin/sh\n${useCache}\n${useSnapshot}\n${launch}\n`);
  moveUnits(root);
  await putDocumentation(job, root);
  await putCompletions(job, root);
  mkdirSync(join(root, 'etc/skein'), { recursive: true });
  setModes(root);
  putControl(job, root, program);

  const name = `skein_${job.build.version}_${program.architecture}.deb`;
  await pack(job, root, join(job.out, name));
  return { name, components: program.components };
}

/** Writes the `ar` archive that `dpkg-deb --build` would, since a laptop may have no dpkg. */
async function pack(job: Job, root: string, file: string): Promise<void> {
  const [ending, ...compression] = job.isQuick ? ['tar'] : ['tar.xz', '--xz'];
  const [control, data] = [join(root, `../control.${ending}`), join(root, `../data.${ending}`)];
  const version = join(root, '../debian-binary');
  put(version, '2.0\n');
  await writeTar(job, control, join(root, 'DEBIAN'), [...compression, '.']);
  await writeTar(job, data, root, [...compression, '--exclude=./DEBIAN', '.']);
  const members = [version, control, data].flatMap((path) => {
    const content = readFileSync(path);
    const fields = [
      basename(path).padEnd(16),
      String(job.build.committedAt).padEnd(12),
      // The owner, the group and the mode.
      '0     0     100644  ',
      String(content.length).padEnd(10),
    ];
    const padding = content.length % 2 === 0 ? '' : '\n';
    return [Buffer.from(`${fields.join('')}\`\n`), content, Buffer.from(padding)];
  });
  put(file, Buffer.concat([Buffer.from('!<arch>\n'), ...members]));
}

/** The units of deploy/systemd, with this package's paths. */
function moveUnits(root: string): void {
  const units = join(root, 'lib/systemd/system');
  mkdirSync(dirname(units), { recursive: true });
  renameSync(join(root, installedAt, 'deploy/systemd'), units);
  for (const path of filesBelow(units)) {
    const text = readFileSync(path, 'utf8')
      .replace(
        /^(ExecStart=(?:env \S+ )?|ExecStartPre=-\+|ExecStop=-)node /gm,
        `$1${installedAt}/node `,
      )
      .replace(/^ExecStart=nats-server /m, `ExecStart=${installedAt}/nats/nats-server `)
      .replaceAll('/opt/skein/', `${installedAt}/`);
    put(path, text);
  }
}

async function putDocumentation({ home, run }: Job, root: string): Promise<void> {
  const pages = {
    'CHANGELOG.md': 'usr/share/doc/skein/changelog',
    'deploy/skein.1': 'usr/share/man/man1/skein.1',
  };
  for (const [from, place] of Object.entries(pages)) {
    if (!existsSync(join(home, from))) continue;
    put(join(root, place), readFileSync(join(home, from)));
    await run('gzip', ['--best', '--no-name', join(root, place)]);
  }
  renameSync(join(root, installedAt, 'LICENSES.txt'), join(root, 'usr/share/doc/skein/copyright'));
}

/** Shells load these files at the first completion of `skein`. */
async function putCompletions({ run }: Job, root: string): Promise<void> {
  const places = {
    bash: 'usr/share/bash-completion/completions/skein',
    fish: 'usr/share/fish/vendor_completions.d/skein.fish',
  };
  const home = join(root, installedAt);
  for (const [shell, place] of Object.entries(places)) {
    const cli = [`SKEIN_HOME=${home}`, process.execPath, join(home, 'dist/cli.js')];
    put(join(root, place), `${await run('env', [...cli, 'completion', shell])}\n`);
  }
}

function putControl({ home, build }: Job, root: string, program: ProgramTree): void {
  const { description } = readJson<{ description: string }>(home, 'package.json');
  const files = filesBelow(root);
  // conda-forge's Node brings its libraries, and Node's own build needs this one.
  const forNode = program.architecture === 'arm64' ? ['libatomic1'] : [];
  const control = {
    Package: 'skein',
    // Debian sorts a build before its release only with `~`.
    Version: build.version.replace('-', '~'),
    Architecture: program.architecture,
    Maintainer: 'The Skein authors <skein@localhost>',
    'Installed-Size': files.reduce((sum, path) => sum + Math.ceil(statSync(path).size / 1024), 0),
    // The programs that the agent runs, and the libraries that Node and the addons need.
    Depends: [
      'iproute2',
      'nftables',
      'iputils-ping',
      'libc6 (>= 2.31)',
      'libstdc++6 (>= 10)',
      ...forNode,
    ].join(', '),
    // For encrypted networks on a kernel without the module.
    Recommends: 'wireguard-go',
    Suggests: 'docker.io',
    Section: 'net',
    Priority: 'optional',
    Description: `${description.replace(/\.$/, '')}\n The managers, services and agent of a cluster, and its command line.`,
  };
  const lines = Object.entries(control).map(([name, value]) => `${name}: ${value}\n`);
  const digests = files.map((path) => `${digestOf('md5', path)}  ${relative(root, path)}\n`);
  put(join(root, 'DEBIAN/control'), lines.join(''));
  put(join(root, 'DEBIAN/md5sums'), digests.join(''));
  setModes(join(root, 'DEBIAN'));
  for (const name of ['preinst', 'postinst', 'prerm', 'postrm'])
    put(join(root, 'DEBIAN', name), readFileSync(join(home, 'deploy/debian', name)), 0o755);
}
