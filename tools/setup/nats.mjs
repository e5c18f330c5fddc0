// Unpacks the pinned nats-server: its makers' build, or Debian's with the libc that it needs.
import { chmodSync, cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { commonLicense, writeContents } from './contents.mjs';
import { debianArchitectures, unpackDebianPackages } from './debian.mjs';
import { demandChecksum, root, run, SetupError } from './process.mjs';

/**
 * The checksums are those of the archives at https://github.com/nats-io/nats-server/releases and of Debian's packages. With a new version,
 * also raise the image in docker-compose.yml, and check deploy/licenses/nats-server-modules.txt.
 */
export const natsPins = {
  version: '2.15.1',
  archive: {
    x64: 'bf5edc7b1ce98e885c368cb43a886eb148dc5d0551d99f3cf6141fb5e1954c70',
    arm64: 'e2fbab4cad7d3c76e3052eb959570393c9d73ba756b70bf8e9eea61e9ae6d49c',
  },
  server: {
    name: 'nats-server',
    version: '2.15.1-1',
    suite: 'forky',
    license: 'Apache-2.0',
    x64: '31ef4ceaa84e8248d449e508472e3770c17c3695cb5cb0ee96e03912724ea884',
    arm64: '68923b614b6b5594bbd63ffdce7258c2155ec448fb4cb7efd099bf9273eca128',
  },
  libc: {
    name: 'libc6',
    version: '2.41-12+deb13u5',
    suite: 'trixie',
    license: 'LGPL-2.1-or-later',
    x64: 'b59b0625cd1a791375d40dab23a4d5d3d0641e3d0a773501becdc3725b7f99cf',
    arm64: '0966fc3da1a26cc57647c68b5736f791b6e7eb498173a7993f63b6c89b4ed4f5',
  },
};

const moduleLicenses = () =>
  readFileSync(join(root, 'deploy/licenses/nats-server-modules.txt'), 'utf8');
const debianPurl = (name, version, arch) =>
  `pkg:deb/debian/${name}@${encodeURIComponent(version)}?arch=${arch}`;

/** @returns {Promise<string>} A folder with the program `nats-server`. */
export async function unpackNatsRelease(arch, temporary) {
  const {
    version,
    archive: { [arch]: sha256 },
  } = natsPins;
  if (sha256 === undefined) throw new SetupError(`no release is pinned for ${arch}`);
  const name = `nats-server-v${version}-linux-${debianArchitectures[arch]}`;
  const url = `https://github.com/nats-io/nats-server/releases/download/v${version}/${name}.tar.gz`;
  const answer = await fetch(url, { signal: AbortSignal.timeout(60_000) });
  if (!answer.ok) throw new SetupError(`${url} answered ${answer.status}`);
  const archive = Buffer.from(await answer.arrayBuffer());
  demandChecksum(url, archive, sha256);
  const work = join(temporary, 'nats-release');
  mkdirSync(work, { recursive: true });
  writeFileSync(join(work, 'nats.tar.gz'), archive);
  await run('tar', ['-xzf', join(work, 'nats.tar.gz'), '-C', work]);
  const folder = join(work, name);
  chmodSync(join(folder, 'nats-server'), 0o755);
  const text = `${readFileSync(join(folder, 'LICENSE'), 'utf8')}\n${moduleLicenses()}`;
  const purl = `pkg:golang/github.com/nats-io/nats-server/v2@v${version}`;
  writeContents(folder, [
    { name: 'nats-server', version, license: 'Apache-2.0', purl, sha256, text },
  ]);
  return folder;
}

/**
 * Debian's build needs a newer libc than Debian 11 has, so it is started by the loader of its own.
 *
 * @returns {Promise<string>} A folder with the script `nats-server`.
 */
export async function unpackPortableNats(arch, temporary) {
  const server = await unpackPinned(natsPins.server, arch, temporary);
  const libc = await unpackPinned(natsPins.libc, arch, temporary);
  const triplet = readdirSync(join(libc.folder, 'usr/lib')).find((name) => name.endsWith('-gnu'));
  const libraries = join(libc.folder, 'usr/lib', triplet);
  const loader = readdirSync(libraries).find((name) => name.startsWith('ld-linux'));
  const folder = join(temporary, 'portable');
  const places = {
    server: join(server.folder, 'usr/sbin/nats-server'),
    // `ps` shows the loader's name.
    'lib/nats-server': join(libraries, loader),
    'lib/libc.so.6': join(libraries, 'libc.so.6'),
  };
  for (const [place, from] of Object.entries(places))
    cpSync(from, join(folder, place), { dereference: true });
  const script = `#!/bin/sh
# Go's own resolver, since the modules of the machine's libc do not fit this one.
GODEBUG=netdns=go exec "\${0%/*}/lib/nats-server" --library-path "\${0%/*}/lib" "\${0%/*}/server" "$@"
`;
  writeFileSync(join(folder, 'nats-server'), script, { mode: 0o755 });
  const linked = await run('dpkg-deb', ['--field', server.file, 'Built-Using']);
  const modules = [...linked.matchAll(/(\S+) \(= (\S+)\)/g)].map(([, name, version]) => ({
    name,
    version,
    purl: debianPurl(name, version, 'source'),
  }));
  writeContents(folder, [
    { ...server.component, text: `${server.component.text}\n${moduleLicenses()}` },
    { ...libc.component, text: `${libc.component.text}\n${commonLicense('LGPL-2.1')}` },
    ...modules,
  ]);
  return folder;
}

async function unpackPinned(pin, arch, temporary) {
  const { name, version, suite, license, [arch]: sha256 } = pin;
  const architecture = debianArchitectures[arch];
  const folder = await unpackDebianPackages([`${name}=${version}`], temporary, suite, architecture);
  const file = join(folder, '..', `${name}_${version}_${architecture}.deb`);
  demandChecksum(file, readFileSync(file), sha256);
  const text = readFileSync(join(folder, 'usr/share/doc', name, 'copyright'), 'utf8');
  const purl = debianPurl(name, version, architecture);
  return { folder, file, component: { name, version, license, purl, sha256, text } };
}
