// Downloads Debian packages and unpacks them into a folder. Nothing is installed on the machine, and apt checks the signatures.
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onPath, run, SetupError } from './process.mjs';

const keyring = '/usr/share/keyrings/debian-archive-keyring.gpg';
export const debianArchitectures = { x64: 'amd64', arm64: 'arm64' };
const lists = new Map();

/** Options that keep apt's state in a temporary folder. The package lists of each release are fetched once. */
function aptOptions(temporary, suite, architecture) {
  const fetched = lists.get(suite) ?? fetchLists(temporary, suite, architecture);
  lists.set(suite, fetched);
  return fetched;
}

async function fetchLists(temporary, suite, architecture) {
  if (!onPath('apt-get') || !onPath('dpkg-deb'))
    throw new SetupError('this is not a Debian system');
  const work = join(temporary, `apt-${suite ?? 'own'}`);
  for (const path of ['lists/partial', 'cache/archives/partial'])
    mkdirSync(join(work, path), { recursive: true });
  const sources = suite === undefined ? [] : await sourcesOf(suite, work);
  const settings = [
    `Dir::State::lists=${work}/lists`,
    `Dir::Cache=${work}/cache`,
    'Debug::NoLocking=1',
    'APT::Sandbox::User=',
    'Acquire::Retries=0',
    ...sources,
    ...(architecture === undefined
      ? []
      : [`APT::Architecture=${architecture}`, `APT::Architectures=${architecture}`]),
  ];
  const options = settings.flatMap((setting) => ['-o', setting]);
  await run('apt-get', [...options, '--error-on=any', 'update']);
  return options;
}

/** Options for another release of Debian, from the mirror that this machine uses. */
async function sourcesOf(suite, work) {
  const targets = ['Created-By: Packages', 'Label: Debian', 'Component: main'];
  const uris = await run('apt-get', ['indextargets', '--format', '$(REPO_URI)', ...targets]);
  // A new machine has no lists yet.
  const uri = uris.split('\n')[0] || 'http://deb.debian.org/debian';
  writeFileSync(join(work, 'sources.list'), `deb [signed-by=${keyring}] ${uri} ${suite} main\n`);
  mkdirSync(join(work, 'parts'));
  return [
    `Dir::Etc::sourcelist=${work}/sources.list`,
    `Dir::Etc::sourceparts=${work}/parts`,
    // The installed packages belong to another release and must be ignored.
    'Dir::State::status=/dev/null',
  ];
}

/** Returns one folder with the files of all packages. The defaults are the machine's own release and processor type. */
export async function unpackDebianPackages(names, temporary, suite, architecture) {
  const options = await aptOptions(temporary, suite, architecture);
  const folder = join(temporary, names[0]);
  mkdirSync(folder, { recursive: true });
  await run('apt-get', [...options, 'download', ...names], { cwd: folder });
  for (const archive of readdirSync(folder).filter((file) => file.endsWith('.deb'))) {
    await run('dpkg-deb', ['-x', join(folder, archive), join(folder, 'unpacked')]);
  }
  return join(folder, 'unpacked');
}

/** Returns all that apt would install for the packages. In another release, nothing is installed. */
export async function dependenciesOf(names, temporary, suite, architecture) {
  const options = await aptOptions(temporary, suite, architecture);
  const simulation = ['install', '--simulate', '--no-install-recommends', ...names];
  const plan = await run('apt-get', [...options, ...simulation]);
  return [...plan.matchAll(/^Inst (\S+)/gm)].map(([, name]) => name);
}

/** Returns the package, and the libraries that it needs and this machine lacks. */
export async function withMissingLibraries(name, temporary) {
  const needed = await dependenciesOf([name], temporary);
  const libraries = needed.filter((library) => /^z?lib/.test(library));
  // Another libc would not fit the machine's loader.
  return [name, ...libraries.filter((library) => library !== 'libc6')];
}
