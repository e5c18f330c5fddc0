// `node tools/release.mjs OUT` creates a self-contained release folder from a clone that is set up. It contains the bundles and the
// run-time files of the unbundled packages, and no build or test tools. The image and the Debian package are made from it.
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { root } from './setup/process.mjs';

const [target] = process.argv.slice(2);
if (target === undefined) {
  console.error('usage: node tools/release.mjs FOLDER');
  process.exit(2);
}
const out = resolve(target);
if (existsSync(out)) {
  console.error(`error: ${out} already exists`);
  process.exit(2);
}

/** The unbundled packages (tools/build/bundle-programs.mjs) and their dependencies, with the files that each needs at run time. */
const packages = {
  '@photostructure/sqlite': new RegExp(`^(dist/[^/]*\\.[cm]js$|prebuilds/linux-${process.arch}/)`),
  'node-gyp-build': /^(index|node-gyp-build)\.js$/,
  'reflect-metadata': /^Reflect[^/]*\.js$/,
  koffi: /^(index|src\/koffi\/(index|src\/static))\.cjs$/,
  // Its build for this machine's processor.
  ...Object.fromEntries(
    readdirSync(join(root, 'node_modules/@koromix')).map((name) => [`@koromix/${name}`, /./]),
  ),
};

const copy = (place, wanted = () => true) => {
  mkdirSync(dirname(join(out, place)), { recursive: true });
  cpSync(join(root, place), join(out, place), {
    recursive: true,
    dereference: true,
    filter: (from) => wanted(from.slice(join(root, place).length + 1)),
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
writeFileSync(
  join(out, 'package.json'),
  '{ "name": "skein", "private": true, "type": "module" }\n',
);

function leadsTo(files, folder) {
  const folders = ['prebuilds', `prebuilds/linux-${process.arch}`, 'dist'];
  return [...folders, 'src', 'src/koffi', 'src/koffi/src'].includes(folder) && !files.test(folder);
}
