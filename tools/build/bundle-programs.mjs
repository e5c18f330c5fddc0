// Bundles programs with the packages that they use. Code that several of them use, or that is loaded on demand, goes into chunks.
import { readFileSync, writeFileSync } from 'node:fs';
import { build } from 'rolldown';

const root = new URL('../..', import.meta.url).pathname;
const manifest = JSON.parse(readFileSync(`${root}package.json`, 'utf8'));
/** Each program loads this first, so that errors while it is loading are reported too. */
const crashReport = `${root}libs/service/telemetry/src/crash-report/install.ts`;

function introOf({ isEntry, name }) {
  // Errors of a worker are reported to the thread that started it.
  const hasReport = isEntry && name !== 'crash-report' && !name.endsWith('-worker');
  return hasReport ? "require('./crash-report.js');" : '';
}

/** Nest imports its optional peers only when an application uses them, so those that are not installed stay imports. */
const isOptionalPeer = ({ id }) => id.includes('node_modules/@nestjs/');

/**
 * The dependencies of the npm package are not bundled: native addons, packages that load their own files at run time, and
 * reflect-metadata, which must run before any decorator. The bundler would not keep that order.
 */
export const external = Object.keys(manifest.dependencies);

/** `entryPoints`: the source file of each program, by name. Returns the descriptions of the written files. */
export async function bundlePrograms(entryPoints, folder, buildInfo) {
  const { output } = await build({
    cwd: root,
    input: { ...entryPoints, 'crash-report': crashReport },
    platform: 'node',
    external,
    tsconfig: 'tsconfig.json',
    transform: { target: 'node26', define: { skeinBuild: JSON.stringify(buildInfo) } },
    onLog: (level, log, print) => {
      if (log.code === 'UNRESOLVED_IMPORT' && !isOptionalPeer(log)) print('error', log);
    },
    output: {
      dir: folder,
      // Node takes longer to load the same code as ES modules.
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
  return output.filter(({ type }) => type === 'chunk');
}
