// skein release: makes the files of a release, and lists them. The implementation is in tools/release.

import { rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { colors, type Output } from '@skein/cli-output';
import { architectures, kinds, makeRelease, type Release } from '@skein/release';
import { chosenNames } from './known-names';
import { contentOf, resultOf, resultsTable } from './trial-record';
import { trials } from './trials';
import { runProof } from './verify-run';

export interface ReleaseFlags {
  readonly key?: string;
  readonly url?: string;
  readonly arch?: readonly string[];
  readonly only?: readonly string[];
  readonly quick?: boolean;
  readonly json?: boolean;
}

export async function release(home: string, folder: string, flags: ReleaseFlags): Promise<void> {
  const { key, url, quick: isQuick = false, json = false } = flags;
  const choices = {
    out: resolve(folder),
    architectures: chosenNames('Processor type', 'arch', flags.arch, architectures),
    kinds: chosenNames('Kind', 'only', flags.only, kinds),
  };
  const content = contentOf(home);
  const results = trials.flatMap((trial) => resultOf(trial, content) ?? []);
  const notPassed = trials
    .filter(({ isOptional }) => !isOptional)
    .map(({ name }) => name)
    .filter((name) => !results.some((each) => each.name === name && each.result === 'passed'));
  const trialsTable = resultsTable(trials, results);
  return runProof(
    'steps',
    { home, path: '', seconds: 0, json },
    async (run) => ({
      passed: true,
      ...(await makeRelease({ ...run, ...choices, key, url, isQuick, trialsTable })),
      notPassed,
    }),
    (_: Output, made) => reportText(made, folder),
  );
}

/** For `skein install`: packs the existing build into an emptied folder. Returns the package's path. */
export async function buildPackage(
  home: string,
  out: string,
  kind: 'deb' | 'archive' | 'image',
  arch: string,
): Promise<string> {
  rmSync(out, { recursive: true, force: true });
  const { signal } = new AbortController();
  const choices = { kinds: [kind], architectures: architectures.filter((name) => name === arch) };
  const step = (): void => undefined;
  const { files } = await makeRelease({ home, out, signal, step, isQuick: true, ...choices });
  return join(out, files[0]!);
}

function reportText(
  {
    version,
    modified,
    files,
    fingerprint,
    warnings,
    notPassed,
  }: Release & { readonly notPassed: readonly string[] },
  folder: string,
): string {
  const notes = [
    ...warnings,
    modified && 'The clone has changes that are not committed, so nobody can repeat this build.',
    notPassed.length > 0 &&
      `These trials have not passed with these programs: ${notPassed.join(', ')}. Run ./skein verify all, and again with --only more.`,
    version.includes('-dev.') && 'This is a build between releases. A release needs its tag.',
    fingerprint === undefined &&
      'Nothing is signed, and there is no apt repository: that needs --key.',
    !files.includes('install.sh') && 'There is no install.sh: that needs --key and --url.',
  ].filter((note) => note !== false);
  return [
    `Skein ${version} is in ${folder}${fingerprint === undefined ? '' : `, signed with ${fingerprint}`}:`,
    ...files.map((name) => `  ${name}`),
    ...notes.map((note) => `${colors.yellow('!')} ${note}`),
  ].join('\n');
}
