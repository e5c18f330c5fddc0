// `node tools/debian-package.mjs [FOLDER]` creates a Debian package from a clone that is set up, and prints its path. The package contains
// the release folder (release.mjs), Node and nats-server, since most supported distributions have none or one that is too old.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { gzipSync } from 'node:zlib';
import { root } from './setup/process.mjs';

const usage = 'usage: node tools/debian-package.mjs [--quick] [FOLDER]';
const isQuick = process.argv[2] === '--quick';
const [folder = '.', ...others] = process.argv.slice(isQuick ? 3 : 2);
if (others.length > 0 || folder.startsWith('-')) {
  console.error(`${usage}\n\n  --quick  compress less, for a test`);
  process.exit(2);
}

const { version, description, license } = JSON.parse(
  readFileSync(join(root, 'package.json'), 'utf8'),
);
const architecture = { x64: 'amd64', arm64: 'arm64' }[process.arch];
const home = '/usr/lib/skein';

/** The programs that the agent runs, and the libraries that Node and the SQLite addon need. */
const depends = 'iproute2, nftables, iputils-ping, libc6 (>= 2.31), libstdc++6 (>= 10), libatomic1';

const work = mkdtempSync(join(tmpdir(), 'skein-debian-'));
const tree = join(work, 'tree');
const put = (path, content, mode = 0o644) => {
  mkdirSync(dirname(join(tree, path)), { recursive: true });
  writeFileSync(join(tree, path), content);
  chmodSync(join(tree, path), mode);
};
const node = (...args) => execFileSync(process.execPath, args, { encoding: 'utf8' }).trim();
const provided = (name) => node(join(root, 'tools/setup/provide.mjs'), name);

try {
  node(join(root, 'tools/release.mjs'), join(tree, home));
  const program = provided('node-26');
  cpSync(program, join(tree, home, 'node'));
  const natsFolder = dirname(provided('nats-portable'));
  const filter = (path) => !/\/(LICENSE|PINNED|README\.md)$/.test(path);
  cpSync(natsFolder, join(tree, home, 'nats'), { recursive: true, filter });
  putUnits();
  putDocumentation({ node: dirname(dirname(program)), nats: natsFolder });
  putCompletions();
  put(
    'usr/bin/skein',
    `#!/bin/sh\nSKEIN_HOME=${home} exec ${home}/node --no-warnings ${home}/dist/cli.js "$@"\n`,
    0o755,
  );
  mkdirSync(join(tree, 'etc/skein'), { recursive: true });
  setModes(tree);
  putControl();
  const name = `skein_${version}_${architecture}.deb`;
  const compression = isQuick ? ['-Zgzip', '-z1'] : ['-Zxz', '-z3'];
  mkdirSync(folder, { recursive: true });
  const made = join(resolve(folder), name);
  execFileSync('dpkg-deb', ['--root-owner-group', ...compression, '--build', tree, made], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  console.log(made);
} finally {
  rmSync(work, { recursive: true, force: true });
}

/** Installs the units of deploy/systemd, changed to this package's paths. */
function putUnits() {
  const units = join(tree, 'lib/systemd/system');
  mkdirSync(dirname(units), { recursive: true });
  cpSync(join(root, 'deploy/systemd'), units, { recursive: true });
  for (const path of ['deploy/systemd', 'skein', 'LICENSE']) {
    rmSync(join(tree, home, path), { recursive: true, force: true });
  }
  for (const path of filesBelow(units)) {
    const text = readFileSync(path, 'utf8')
      .replace(/^(ExecStart=(?:env \S+ )?)node /gm, `$1${home}/node `)
      .replace(/^ExecStart=nats-server /m, `ExecStart=${home}/nats/nats-server `)
      .replaceAll('/opt/skein/', `${home}/`);
    writeFileSync(path, text);
  }
}

/** `folders` are those of the programs that the package contains, by their place in it. */
function putDocumentation(folders) {
  const documents = 'usr/share/doc/skein';
  const changelog = readFileSync(join(root, 'CHANGELOG.md'));
  put(`${documents}/changelog.gz`, gzipSync(changelog, { level: 9 }));
  const textOf = (folder) => readFileSync(join(folder, 'LICENSE'), 'utf8');
  const others = Object.entries(folders).map(
    ([place, folder]) => `${home}/${place}:\n\n${textOf(folder)}`,
  );
  put(`${documents}/copyright`, [`Skein: ${license}`, textOf(root), ...others].join('\n\n'));
}

/** Shells load these files at the first completion of `skein`. */
function putCompletions() {
  const places = {
    bash: 'usr/share/bash-completion/completions/skein',
    fish: 'usr/share/fish/vendor_completions.d/skein.fish',
  };
  for (const [shell, place] of Object.entries(places)) {
    put(place, `${node(join(tree, home, 'dist/cli.js'), 'completion', shell)}\n`);
  }
}

function putControl() {
  const files = filesBelow(tree);
  const size = files.reduce((sum, path) => sum + Math.ceil(statSync(path).size / 1024), 0);
  const digests = files.map((path) => {
    const digest = createHash('md5').update(readFileSync(path)).digest('hex');
    return `${digest}  ${path.slice(tree.length + 1)}\n`;
  });
  const control = {
    Package: 'skein',
    // Debian sorts a release candidate before its release only with `~`.
    Version: version.replace('-', '~'),
    Architecture: architecture,
    Maintainer: 'The Skein authors <skein@localhost>',
    'Installed-Size': size,
    Depends: depends,
    // For encrypted networks on a kernel without the module.
    Recommends: 'wireguard-go',
    Suggests: 'docker.io',
    Section: 'net',
    Priority: 'optional',
    Description: `${description.replace(/\.$/, '')}\n The managers, services and agent of a cluster, its command line, and the Node.js and nats-server that they need.`,
  };
  const lines = Object.entries(control).map(([name, value]) => `${name}: ${value}\n`);
  put('DEBIAN/control', lines.join(''));
  put('DEBIAN/md5sums', digests.join(''));
  for (const name of ['preinst', 'postinst', 'prerm', 'postrm']) {
    put(`DEBIAN/${name}`, readFileSync(join(root, 'deploy/debian', name)), 0o755);
  }
}

/** Sets modes that do not depend on the umask or the clone. Only programs are executable. */
function setModes(folder) {
  const isProgram = /\/usr\/(bin\/skein|lib\/skein\/(node|nats\/(lib\/)?nats-server))$/;
  chmodSync(folder, 0o755);
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) setModes(path);
    else chmodSync(path, isProgram.test(path) ? 0o755 : 0o644);
  }
}

function filesBelow(folder) {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
}
