// Bundles programs with the packages that they use. Code that several of them use, or that is loaded on demand, goes into chunks.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { build } from 'rolldown';
import { trimPackages, unusedPackages, withoutSideEffects } from './trim-packages.mjs';
import { buildInfo } from '../setup/build-info.mjs';

const root = new URL('../..', import.meta.url).pathname;
const manifest = JSON.parse(readFileSync(`${root}package.json`, 'utf8'));
/** Each program loads this first, so that errors while it is loading are reported too. */
const crashReport = `${root}libs/service/telemetry/src/crash-report/install.ts`;

function introOf({ isEntry, name }) {
  if (!isEntry) return '';
  const loader = "require = require('./code-cache.js').requireOf(__filename, require);";
  // Errors of a worker are reported to the thread that started it.
  const hasReport = name !== 'crash-report' && !name.endsWith('-worker');
  return hasReport ? `${loader}require('./crash-report.js');` : loader;
}

/**
 * Stay packages, and are the dependencies of the npm package: native addons; what loads files of its own at run time; and
 * reflect-metadata, which must run before any decorator, an order that only a package outside of the chunks keeps.
 */
const external = Object.keys(manifest.dependencies);

/** `entryPoints`: the source file of each program, by name. Returns the descriptions of the written files. */
export async function bundlePrograms(entryPoints, folder) {
  const { output } = await build({
    cwd: root,
    input: { ...entryPoints, 'crash-report': crashReport },
    platform: 'node',
    external: [...external, ...unusedPackages],
    plugins: [trimPackages(root)],
    treeshake: { moduleSideEffects: [{ test: withoutSideEffects, sideEffects: false }] },
    tsconfig: 'tsconfig.json',
    transform: { target: 'node20', define: { skeinBuild: JSON.stringify(buildInfo()) } },
    onLog: (level, log, print) => {
      if (log.code === 'UNRESOLVED_IMPORT') print('error', log);
    },
    output: {
      dir: folder,
      // Node 20 takes half as long again to load the same code as ES modules.
      format: 'cjs',
      strict: true,
      dynamicImportInCjs: false,
      intro: introOf,
      chunkFileNames: 'chunks/[name]-[hash].js',
      // Source text stays in each process' memory, and one character outside of ASCII doubles its size. Names are kept.
      minify: { compress: false, mangle: false, codegen: { asciiOnly: true } },
      comments: { legal: true, annotation: false, jsdoc: false },
      sourcemap: true,
      sourcemapExcludeSources: true,
    },
  });
  writeFileSync(`${folder}/package.json`, '{ "type": "commonjs" }\n');
  await bundleCodeCache(folder);
  return output.filter(({ type }) => type === 'chunk');
}

/** Bundled by itself: it loads the chunks, so it can't have any. */
async function bundleCodeCache(folder) {
  await build({
    cwd: root,
    input: `${root}libs/code-cache/src/index.ts`,
    platform: 'node',
    transform: { target: 'node20' },
    output: { file: `${folder}/code-cache.js`, format: 'cjs', strict: true, comments: false },
  });
  // Releases leave this folder out, so that no program changes an installation.
  mkdirSync(`${folder}/code-cache`, { recursive: true });
}
