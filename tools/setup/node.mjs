// Unpacks conda-forge's build of Node: the program, and only the libraries that it loads. It runs wherever glibc is 2.28 or newer.
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  writeFileSync,
} from 'node:fs';
import { basename, join, relative } from 'node:path';
import { zstdDecompressSync } from 'node:zlib';
import { commonLicense, writeContents } from './contents.mjs';
import { demandChecksum, run, SetupError } from './process.mjs';

export const pinsFile = new URL('node-pins.json', import.meta.url);
/** @type {Record<string, string[]>} By processor type: the packages of the Node in Skein's packages, each with its checksum. */
export const nodePins = JSON.parse(readFileSync(pinsFile, 'utf8'));
export const condaPlatforms = { x64: 'linux-64' };

/** OpenSSL looks for its configuration and modules below this path, so it must be one that only root can write to. */
const installedAt = '/usr/lib/skein/runtime';

/** Runs `micromamba create` with conda-forge as its only channel. */
export function createCondaFolder(folder, temporary, args) {
  const places = ['--prefix', folder, '--root-prefix', join(temporary, 'cache')];
  const source = ['--override-channels', '--channel', 'conda-forge'];
  return run('micromamba', ['create', '--yes', ...places, ...source, ...args]);
}

/** @returns {Promise<string>} A folder with `bin/node`. */
export async function unpackNode(arch, temporary) {
  const [whole, folder] = [join(temporary, 'conda'), join(temporary, 'node')];
  // It has certificates for other programs, and no library.
  const pins = nodePins[arch].filter((pin) => !pin.startsWith('ca-certificates='));
  const packages = await Promise.all(pins.map((pin) => unpackPackage(pin, arch, whole)));
  const used = new Set();
  for (const file of withLibraries(whole, 'bin/node')) {
    const source = realpathSync(join(whole, file));
    const path = relative(realpathSync(whole), source);
    const owner = packages.find(({ paths }) => paths.has(path));
    used.add(owner);
    cpSync(source, join(folder, file));
    const placeholder = owner.paths.get(path).prefix_placeholder;
    if (placeholder !== undefined) relocate(join(folder, file), placeholder);
  }
  writeContents(folder, [...used].map(componentOf));
  return folder;
}

/** Unpacks the files of a package into the folder, and its description into a folder of its own. */
async function unpackPackage(pin, arch, folder) {
  const [, name, version, build, sha256] = /^(.+)=(.+)=(.+)\[sha256=(\w+)\]$/.exec(pin);
  const file = `${name}-${version}-${build}`;
  const url = `https://conda.anaconda.org/conda-forge/${condaPlatforms[arch]}/${file}.conda`;
  const answer = await fetch(url);
  if (!answer.ok) throw new SetupError(`${url} answered ${answer.status}`);
  const archive = await answer.bytes();
  demandChecksum(url, archive, sha256);
  const { unzipSync } = await import('fflate');
  const members = unzipSync(archive);
  const own = join(folder, file);
  mkdirSync(own, { recursive: true });
  for (const [part, target] of Object.entries({ pkg: folder, info: own })) {
    const tar = join(own, `${part}.tar`);
    writeFileSync(tar, zstdDecompressSync(members[`${part}-${file}.tar.zst`]));
    await run('tar', ['-xf', tar, '--no-same-owner', '-C', target]);
  }
  const read = (page) => JSON.parse(readFileSync(join(own, 'info', page), 'utf8'));
  const paths = new Map(read('paths.json').paths.map((entry) => [entry._path, entry]));
  return { ...read('index.json'), sha256, paths, own, whole: folder };
}

/** A program has the name of each library that it loads as a string. */
function withLibraries(folder, program) {
  const names = readdirSync(join(folder, 'lib')).filter((name) => name.includes('.so.'));
  const files = new Set([program]);
  for (const file of files) {
    const content = readFileSync(join(folder, file));
    for (const name of names) if (content.includes(`\0${name}\0`)) files.add(`lib/${name}`);
  }
  return files;
}

/** Puts the final path into each string with the placeholder, as conda does. The length stays. */
function relocate(file, placeholder) {
  const strings = new RegExp(`${RegExp.escape(placeholder)}[^\\0]*`, 'g');
  const replace = (text) => text.replaceAll(placeholder, installedAt).padEnd(text.length, '\0');
  writeFileSync(file, readFileSync(file, 'latin1').replace(strings, replace), 'latin1');
}

function componentOf({ name, version, build, subdir, license, sha256, paths, own, whole }) {
  const described = existsSync(join(own, 'info/licenses'))
    ? readdirSync(join(own, 'info/licenses'), { recursive: true, withFileTypes: true })
    : [];
  const files = [
    ...described
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => join(parentPath, name))
      .sort(),
    ...paths
      .keys()
      .filter((path) => path.startsWith('share/licenses/'))
      .map((path) => join(whole, path)),
  ];
  const texts = files.map((file) => `${basename(file)}:\n\n${readFileSync(file, 'utf8')}`);
  // GCC's libraries bring only their exception to this license.
  if (license.startsWith('GPL-3.0')) texts.push(commonLicense('GPL-3'));
  const purl = `pkg:conda/${name}@${version}?build=${build}&channel=conda-forge&subdir=${subdir}`;
  const text = [`License: ${license}`, ...texts].join('\n\n');
  return { name, version, license, purl, sha256, text };
}
