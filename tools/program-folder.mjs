// `node tools/program-folder.mjs FOLDER [x64|arm64]` copies the build of a clone into a folder that needs only Node: the bundles and the
// run-time files of the unbundled packages, and no build or test tools. The image and the packages of `skein release` are made from it.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { root } from './setup/process.mjs';

const [target, arch = process.arch] = process.argv.slice(2);
if (target === undefined) {
  console.error('usage: node tools/program-folder.mjs FOLDER [x64|arm64]');
  process.exit(2);
}
const out = resolve(target);
if (existsSync(out)) {
  console.error(`error: ${out} already exists`);
  process.exit(2);
}

/** The unbundled packages (tools/build/bundle-programs.mjs) and their dependencies, with the files that each needs at run time. */
const packages = {
  '@photostructure/sqlite': new RegExp(`^(dist/[^/]*\\.[cm]js$|prebuilds/linux-${arch}/)`),
  'node-gyp-build': /^(index|node-gyp-build)\.js$/,
  'reflect-metadata': /^Reflect[^/]*\.js$/,
  koffi: /^(index|src\/koffi\/(index|src\/static))\.cjs$/,
};

const copy = (place, wanted = () => true, source = join(root, place)) => {
  mkdirSync(dirname(join(out, place)), { recursive: true });
  cpSync(source, join(out, place), {
    recursive: true,
    dereference: true,
    filter: (from) => wanted(from.slice(source.length + 1)),
  });
};

// The same files as in the npm package.
const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const left = new Set(readFileSync(join(root, 'dist/chunks/.npmignore'), 'utf8').trim().split('\n'));
const isLeft = (name) => name === '.npmignore' || left.has(name) || name.endsWith('.map');
const places = manifest.files.filter((place) => !place.startsWith('!'));
for (const place of [...places, 'LICENSE']) copy(place, (file) => !isLeft(basename(file)));
for (const [name, files] of Object.entries(packages)) {
  copy(join('node_modules', name, 'package.json'));
  // The parent folders of wanted files must pass the filter too.
  copy(
    join('node_modules', name),
    (file) => file === '' || files.test(file) || leadsTo(files, file),
  );
}
copy(`node_modules/@koromix/koffi-linux-${arch}`, (file) => file !== 'PINNED', foreignKoffi());
writeFileSync(
  join(out, 'package.json'),
  '{ "name": "skein", "private": true, "type": "module" }\n',
);

/** npm installs only the build of koffi for this machine's processor. */
function foreignKoffi() {
  if (arch === process.arch) return undefined;
  const provide = [join(root, 'tools/setup/provide.mjs'), `koffi-${arch}`];
  return dirname(execFileSync(process.execPath, provide, { encoding: 'utf8' }).trim());
}

function leadsTo(files, folder) {
  const folders = ['prebuilds', `prebuilds/linux-${arch}`, 'dist'];
  return [...folders, 'src', 'src/koffi', 'src/koffi/src'].includes(folder) && !files.test(folder);
}
