// Unpacks conda-forge's build of Node: the program, and only the libraries that it loads. It runs wherever glibc is 2.28 or newer.
import { cpSync, existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { commonLicense, writeContents } from './contents.mjs';
import { run } from './process.mjs';

export const pinsFile = new URL('node-pins.json', import.meta.url);
/** @type {Record<string, string[]>} By processor type: the packages of the Node in Skein's packages, each with its checksum. */
export const nodePins = JSON.parse(readFileSync(pinsFile, 'utf8'));
export const condaPlatforms = { x64: 'linux-64', arm64: 'linux-aarch64' };

/** OpenSSL looks for its configuration and modules below this path, so it must be one that only root can write to. */
const installedAt = '/usr/lib/skein/runtime';

/** Runs `micromamba create` with conda-forge as its only channel. */
export function createCondaFolder(folder, temporary, args) {
  const places = ['--prefix', folder, '--root-prefix', join(temporary, 'cache')];
  const source = ['--override-channels', '--channel', 'conda-forge'];
  return run('micromamba', ['create', '--yes', ...places, ...source, ...args]);
}

/**
 * @param {string[]} packages micromamba refuses a package that has another checksum than the given one.
 * @returns {Promise<string>} A folder with `bin/node`.
 */
export async function unpackNode(packages, arch, temporary) {
  const [whole, folder] = [join(temporary, 'conda'), join(temporary, 'node')];
  const target = ['--platform', condaPlatforms[arch], '--relocate-prefix', installedAt];
  const isPinned = packages.every((each) => each.includes('sha256='));
  await createCondaFolder(whole, temporary, [
    ...target,
    ...(isPinned ? ['--no-deps'] : []),
    ...packages,
  ]);
  const files = await withLibraries(whole, 'bin/node');
  for (const file of files) cpSync(realpathSync(join(whole, file)), join(folder, file));
  const used = files.map((file) => relative(realpathSync(whole), realpathSync(join(whole, file))));
  const records = readdirSync(join(whole, 'conda-meta'))
    .filter((name) => name.endsWith('.json'))
    .map((name) => JSON.parse(readFileSync(join(whole, 'conda-meta', name), 'utf8')))
    .filter((record) => record.files.some((file) => used.includes(file)));
  writeContents(folder, records.map(componentOf));
  return folder;
}

/** Libraries that are not in the folder are those of glibc. */
async function withLibraries(folder, program) {
  const files = new Set([program]);
  for (const file of files) {
    const shown = await run('readelf', ['--dynamic', join(folder, file)]);
    for (const [, name] of shown.matchAll(/\(NEEDED\).*\[(.*)\]/g)) {
      if (existsSync(join(folder, 'lib', name))) files.add(`lib/${name}`);
    }
  }
  return [...files];
}

function componentOf({
  name,
  version,
  build,
  subdir,
  license,
  sha256,
  extracted_package_dir: unpacked,
}) {
  const texts = ['info/licenses', 'share/licenses']
    .map((place) => join(unpacked, place))
    .filter(existsSync)
    .flatMap((place) => readdirSync(place, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort()
    .map((file) => `${basename(file)}:\n\n${readFileSync(file, 'utf8')}`);
  // GCC's libraries bring only their exception to this license.
  if (license.startsWith('GPL-3.0')) texts.push(commonLicense('GPL-3'));
  const purl = `pkg:conda/${name}@${version}?build=${build}&channel=conda-forge&subdir=${subdir}`;
  return {
    name,
    version,
    license,
    purl,
    sha256,
    text: [`License: ${license}`, ...texts].join('\n\n'),
  };
}
