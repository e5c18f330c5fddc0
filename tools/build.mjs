// Bundles the apps and the other programs into dist/, with their packages. A bundled service starts in a third of the time and needs less
// memory.
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { brotliCompressSync, constants, gzipSync } from 'node:zlib';
import { bundlePrograms, external } from './build/bundle-programs.mjs';
import { npmComponents } from './build/npm-components.mjs';
import { buildInfo } from './setup/build-info.mjs';
import { writeContents } from './setup/contents.mjs';

const root = new URL('..', import.meta.url).pathname;
const entryPoints = {};
for (const app of readdirSync(`${root}apps`)) {
  const main = `${root}apps/${app}/src/main.ts`;
  if (existsSync(main)) entryPoints[app] = main;
}
// The worker threads of the Raft log, the history and netlink; the supervisor of a local cluster and its proxy to the outside; the proxy that holds Docker's
// plugin calls while the agent restarts; the DNS resolver, the relay over TCP and the socket for
// proxies, which outlive the agent too.
entryPoints['raft-log-worker'] = `${root}libs/consensus/raft-sqlite/src/log-worker.ts`;
entryPoints['history-worker'] = `${root}apps/registry/src/history/history-worker.ts`;
entryPoints['start-worker'] = `${root}libs/host/runtimes/src/docker/bridge/start-worker.ts`;
entryPoints['netlink-worker'] = `${root}libs/host/netlink/src/netlink-worker.ts`;
entryPoints['local-supervisor'] = `${root}libs/local-cluster/src/supervisor-main.ts`;
entryPoints['plugin-proxy'] = `${root}libs/host/runtimes/src/docker/plugin-proxy-main.ts`;
entryPoints['rootless-call'] = `${root}libs/host/runtimes/src/rootless/call-main.ts`;
entryPoints['resolver'] = `${root}libs/host/resolver/src/resolver-main.ts`;
entryPoints['tcp-relay'] = `${root}libs/host/tcp-relay/src/relay-main.ts`;
entryPoints['discovery'] = `${root}libs/host/discovery/src/discovery-main.ts`;
entryPoints['local-outside-proxy'] = `${root}libs/local-cluster/src/outside-proxy-main.ts`;
// The combined layout of a manager, with and without consensus.
entryPoints['manager'] = `${root}apps/single/src/manager-main.ts`;
entryPoints['services'] = `${root}apps/single/src/services-main.ts`;
// Commands that need a clone. Releases leave them out, with all that they alone load.
entryPoints['lab'] = `${root}lab/commands/src/index.ts`;

// The build goes to another folder and is then renamed, so that a running cluster never sees a partial build.
const fresh = `${root}dist.${process.pid}`;

/**
 * Writes the list of files that `npm pack` and tools/program-folder.mjs leave out: source maps, and chunks that only the lab loads.
 * Returns the other chunks.
 */
function leaveOutLab(chunks) {
  const loadedBy = new Map(
    chunks.map(({ fileName, imports, dynamicImports }) => [
      fileName,
      [...imports, ...dynamicImports],
    ]),
  );
  const released = new Set();
  const release = (file) => {
    if (file === 'lab.js' || released.has(file)) return;
    released.add(file);
    for (const each of loadedBy.get(file) ?? []) release(each);
  };
  for (const { isEntry, fileName } of chunks) if (isEntry) release(fileName);
  const left = [...loadedBy.keys()].filter((file) => !released.has(file));
  // npm ignores an .npmignore beside a package.json, so the files of dist/ itself are excluded by `files` in our package.json.
  const lines = ['*.map', ...left.map((file) => basename(file)), ''];
  writeFileSync(`${fresh}/chunks/.npmignore`, lines.join('\n'));
  return chunks.filter(({ fileName }) => released.has(fileName));
}

/** The highest quality, 11, takes ten times as long and saves less than a tenth of the bytes. */
const brotli = { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } };

/** Builds the web page that the gateway serves, with compressed copies of its files. Returns its chunks. */
async function buildPage() {
  const page = `${fresh}/dashboard`;
  // Loaded while the programs are bundled.
  const vite = await import('vite');
  const { output } = await vite.build({
    configFile: `${root}apps/dashboard/vite.config.mjs`,
    build: { outDir: page, emptyOutDir: true },
    logLevel: 'error',
  });
  for (const name of readdirSync(`${page}/assets`)) {
    const content = readFileSync(`${page}/assets/${name}`);
    writeFileSync(`${page}/assets/${name}.br`, brotliCompressSync(content, brotli));
    writeFileSync(`${page}/assets/${name}.gz`, gzipSync(content));
  }
  return output.filter(({ type }) => type === 'chunk');
}

/** The bundlers add helper code of their own, and SQLite's addon is loaded by node-gyp-build. */
const unlistedPackages = [...external, 'node-gyp-build', 'rolldown', 'vite'];

try {
  const info = buildInfo();
  const programs = bundlePrograms(entryPoints, fresh, info).then(leaveOutLab);
  const chunks = (await Promise.all([programs, buildPage()])).flat();
  const files = [
    ...chunks.flatMap(({ moduleIds }) => moduleIds),
    ...unlistedPackages.map((name) => `${root}node_modules/${name}/package.json`),
  ];
  writeContents(fresh, npmComponents(files));
  writeFileSync(`${fresh}/build.json`, `${JSON.stringify(info)}\n`);
} catch (error) {
  rmSync(fresh, { recursive: true, force: true });
  throw error;
}
rmSync(`${root}dist`, { recursive: true, force: true });
renameSync(fresh, `${root}dist`);
