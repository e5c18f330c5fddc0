// The steps of a release, in their order.

import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { SkeinError } from '@skein/errors';
import { writeAptIndex } from './apt-repository';
import { makeArchive, makeNpmPackage } from './archives';
import { writeBillOfMaterials } from './bill-of-materials';
import { makeDebianPackage } from './debian-package';
import {
  digestOf,
  put,
  readJson,
  runner,
  type Architecture,
  type Build,
  type Job,
  type Package,
} from './job';
import { pinWarnings } from './newer-releases';
import { makeProgramTree, pinnedNode } from './program-tree';
import { SigningKey } from './signing-key';
import { makeWorkerImage } from './worker-image';

export const kinds = ['deb', 'archive', 'image', 'npm'] as const;

export interface ReleaseOptions {
  readonly home: string;
  /** An absolute path. */
  readonly out: string;
  readonly architectures: readonly Architecture[];
  readonly kinds: readonly (typeof kinds)[number][];
  /** A name that gpg knows. Without it, nothing is signed. */
  readonly key?: string | undefined;
  /** For the programs that it runs, such as GNUPGHOME. */
  readonly variables?: Readonly<Record<string, string>>;
  /** Where the folder will be served. */
  readonly url?: string | undefined;
  /** The results of `skein verify all`, in Markdown. */
  readonly trialsTable?: string;
  readonly isQuick: boolean;
  readonly signal: AbortSignal;
  readonly step: (text: string) => void;
}

export interface Release extends Build {
  /** Names of the written files. */
  readonly files: readonly string[];
  readonly warnings: readonly string[];
  readonly fingerprint?: string;
}

const publicKeyFile = 'skein.gpg';
const trialsFile = 'TRIALS.md';

export async function makeRelease(options: ReleaseOptions): Promise<Release> {
  const { home, out, isQuick, signal, step } = options;
  demandUsable(options);
  const clone = { home, run: runner(signal, options.variables) };
  const key = options.key === undefined ? undefined : await SigningKey.find(options.key, clone.run);
  try {
    mkdirSync(out, { recursive: true });
  } catch (thrown) {
    const message = `Folder '${out}' cannot be created (${(thrown as NodeJS.ErrnoException).code})`;
    throw new SkeinError('invalid_request', message, { field: 'folder' });
  }
  // Other releases of Node compress to other bytes.
  const node = isQuick ? process.execPath : await pinnedNode(clone, process.arch);
  if (!isQuick) {
    // The existing build may be older than the last commit or its tag, which decide the version.
    step('build');
    await clone.run(node, [join(home, 'tools/build.mjs')]);
  }
  const build = readJson<Build>(home, 'dist/build.json');
  if (build.commit === null)
    throw new SkeinError(
      'unavailable',
      'A release needs a clone with its git history, which decides the version',
    );
  const PATH = `${dirname(node)}:${process.env['PATH'] ?? ''}`;
  const run = runner(signal, { PATH, SOURCE_DATE_EPOCH: String(build.committedAt) });
  const work = mkdtempSync(join(tmpdir(), 'skein-release-'));
  try {
    const job = { home, build, work, out, isQuick, run };
    const packages = await makePackages(job, options);
    const files = await finishFolder(job, packages, options, key);
    const warnings = pinWarnings(packages.flatMap(({ components }) => components));
    return { ...build, files, warnings, ...(key && { fingerprint: key.fingerprint }) };
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

/** The address goes into a shell script and into apt's list of sources. */
const usableUrl = /^https?:\/\/[\w.:[\]-]+(\/[\w.~%+/-]*)?$/;

function demandUsable({ out, key, url }: ReleaseOptions): void {
  const refuse = (field: string, message: string): never => {
    throw new SkeinError('invalid_request', message, { field });
  };
  if (url !== undefined && !usableUrl.test(url))
    refuse(
      'url',
      `Invalid address '${url}': expected that of a folder, such as https://example.org/skein`,
    );
  if (url !== undefined && key === undefined)
    refuse('key', '--url needs --key, because install.sh installs only signed packages');
  if (key === undefined && existsSync(join(out, 'SHA256SUMS.sig')))
    refuse(
      'key',
      `${out} has a signed release, whose signatures would no longer match: give --key, or another folder`,
    );
}

async function makePackages(
  job: Job,
  { architectures, kinds, step }: ReleaseOptions,
): Promise<Package[]> {
  const packages: Package[] = [];
  for (const architecture of kinds.some((kind) => kind !== 'npm') ? architectures : []) {
    step(`pack ${job.build.version} for ${architecture}`);
    const program = await makeProgramTree(job, architecture);
    if (kinds.includes('deb')) packages.push(await makeDebianPackage(job, program));
    if (kinds.includes('archive')) packages.push(await makeArchive(job, program));
    if (kinds.includes('image')) packages.push(await makeWorkerImage(job, program));
  }
  if (kinds.includes('npm')) packages.push(await makeNpmPackage(job));
  return packages;
}

/** Writes all but the packages. Returns the names of all files of the release. */
async function finishFolder(
  job: Job,
  packages: readonly Package[],
  { url, trialsTable }: ReleaseOptions,
  key?: SigningKey,
): Promise<string[]> {
  const { out } = job;
  const files = [...packages.map(({ name }) => name), writeBillOfMaterials(job, packages)];
  if (trialsTable !== undefined) {
    put(join(out, trialsFile), `# Trials of Skein ${job.build.version}\n\n${trialsTable}`);
    files.push(trialsFile);
  }
  if (key !== undefined) {
    await key.exportPublicKey(join(out, publicKeyFile));
    files.push(publicKeyFile);
  }
  if (url !== undefined) files.push(writeInstaller(job, url));
  const sums = files.toSorted().map((name) => `${digestOf('sha256', join(out, name))}  ${name}\n`);
  put(join(out, 'SHA256SUMS'), sums.join(''));
  if (key === undefined) return [...files, 'SHA256SUMS'];
  await key.sign('--detach-sign', join(out, 'SHA256SUMS'), join(out, 'SHA256SUMS.sig'));
  return [...files, 'SHA256SUMS', 'SHA256SUMS.sig', ...(await writeAptIndex(job, key))];
}

function writeInstaller({ home, out }: Job, url: string): string {
  const script = readFileSync(join(home, 'deploy/install.sh'), 'utf8')
    .replace('@URL@', url.replace(/\/+$/, ''))
    .replace('@KEY@', readFileSync(join(out, publicKeyFile), 'base64'));
  put(join(out, 'install.sh'), script, 0o755);
  return 'install.sh';
}
