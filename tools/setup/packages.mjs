// Installs the packages of the lock file. It has no download addresses, since those depend on the user's registry. npm would ask the
// registry for each package's list of versions, which takes a third of the time and half of the bytes. So it gets a temporary copy of the
// lock file with the usual addresses. It still compares each download with the checksum of the lock file.
import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root, run } from './process.mjs';

/** npm prefers this file to package-lock.json. */
const copy = join(root, 'npm-shrinkwrap.json');
const removeCopy = () => rmSync(copy, { force: true });

/** `withDevTools`: also the packages that test and check Skein. */
export async function installPackages(withDevTools) {
  const quiet = ['--no-audit', '--no-fund', '--loglevel=error'];
  const patience = ['--fetch-retry-mintimeout=1000', '--fetch-retry-maxtimeout=5000'];
  const scope = withDevTools ? [] : ['--workspaces=false'];
  const install = () => run('npm', ['ci', '--ignore-scripts', ...scope, ...quiet, ...patience]);
  process.once('exit', removeCopy);
  try {
    writeFileSync(copy, JSON.stringify(lockWithAddresses()));
    await install().finally(removeCopy);
  } catch {
    // Some registries keep their archives elsewhere.
    await install();
  }
}

function lockWithAddresses() {
  const options = { cwd: root, encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] };
  const asked = ['config', 'get', 'registry', '--workspaces=false'];
  const registry = execFileSync('npm', asked, options).trim().replace(/\/$/, '');
  const lock = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
  for (const [place, entry] of Object.entries(lock.packages)) {
    // Folders of the clone have no checksum.
    if (entry.integrity === undefined) continue;
    const name = entry.name ?? place.split('node_modules/').at(-1);
    entry.resolved ??= `${registry}/${name}/-/${name.split('/').at(-1)}-${entry.version}.tgz`;
  }
  return lock;
}
