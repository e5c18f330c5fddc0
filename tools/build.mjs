// Bundles each app, and each program that is no app of its own, into dist/ with the packages it uses: a service then starts
// in a third of the time, and nine of them hold less memory.
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { brotliCompressSync, constants, gzipSync } from 'node:zlib';
import { bundlePrograms } from './build/bundle-programs.mjs';

const root = new URL('..', import.meta.url).pathname;
const entryPoints = {};
for (const app of readdirSync(`${root}apps`)) {
  const main = `${root}apps/${app}/src/main.ts`;
  if (existsSync(main)) entryPoints[app] = main;
}
// The worker threads of the Raft log, the history and netlink; the supervisor of a local cluster and the relay for its traces; the relay that holds Docker's
// plugin calls while the agent restarts; the DNS resolver, which outlives the agent too.
entryPoints['raft-log-worker'] = `${root}libs/consensus/raft-sqlite/src/log-worker.ts`;
entryPoints['history-worker'] = `${root}apps/registry/src/history/history-worker.ts`;
entryPoints['netlink-worker'] = `${root}libs/host/netlink/src/netlink-worker.ts`;
entryPoints['local-supervisor'] = `${root}libs/local-cluster/src/supervisor-main.ts`;
entryPoints['plugin-relay'] = `${root}apps/host-agent/src/docker/plugin-relay-main.ts`;
entryPoints['resolver'] = `${root}apps/host-agent/src/names/resolver-main.ts`;
entryPoints['local-trace-relay'] = `${root}libs/local-cluster/src/trace-relay-main.ts`;
// Commands that need a clone. Releases leave them out, with all that they alone load.
entryPoints['lab'] = `${root}lab/commands/src/index.ts`;

// Built beside and moved in place, so that a running cluster never sees half a build.
const fresh = `${root}dist.${process.pid}`;

/** Lists what only the lab loads, and source maps, where `npm pack` and tools/release.mjs look. */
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
  // npm disregards such a file beside a package.json. So `files` of our own package.json names what is left out of dist/ itself.
  const lines = ['*.map', ...left.map((file) => basename(file)), ''];
  writeFileSync(`${fresh}/chunks/.npmignore`, lines.join('\n'));
}

/** The highest quality, 11, takes ten times as long and saves less than a tenth of the bytes. */
const brotli = { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } };

/** The page that the gateway serves, each file with its compressed forms beside it. */
async function buildPage() {
  const page = `${fresh}/dashboard`;
  // Loaded while the programs are bundled.
  const vite = await import('vite');
  await vite.build({
    configFile: `${root}apps/dashboard/vite.config.mjs`,
    build: { outDir: page, emptyOutDir: true },
    logLevel: 'error',
  });
  for (const name of readdirSync(`${page}/assets`)) {
    const content = readFileSync(`${page}/assets/${name}`);
    writeFileSync(`${page}/assets/${name}.br`, brotliCompressSync(content, brotli));
    writeFileSync(`${page}/assets/${name}.gz`, gzipSync(content));
  }
}

try {
  await Promise.all([bundlePrograms(entryPoints, fresh).then(leaveOutLab), buildPage()]);
} catch (error) {
  rmSync(fresh, { recursive: true, force: true });
  throw error;
}
rmSync(`${root}dist`, { recursive: true, force: true });
renameSync(fresh, `${root}dist`);
