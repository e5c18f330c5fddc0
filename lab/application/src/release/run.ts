// Makes a release of this clone, and runs the suites that install it.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ApplicationReport, StepReport } from '../run';
import { demandMachine, ownArchitecture, type RunOptions } from '../systems';
import { arm64Suite } from './arm64-suite';
import { examplesSuite } from './examples-suite';
import { installSuite } from './install-suite';
import { makeRepository } from './repository';
import { upgradeSuite } from './upgrade-suite';

const suites = [installSuite, examplesSuite, upgradeSuite, arm64Suite];
export const releaseSuiteNames = suites.map(({ name }) => name);

export const programsForRelease = (only?: readonly string[]): string[] => [
  'gpg',
  ...chosen(only).flatMap(({ programs }) => programs),
];
const chosen = (only?: readonly string[]) =>
  suites.filter(({ name }) => only?.includes(name) ?? true);

export async function runRelease(options: RunOptions): Promise<ApplicationReport> {
  await demandMachine('release', programsForRelease(options.only), options.signal);
  const wanted = chosen(options.only);
  const architectures = new Set([
    ownArchitecture,
    ...(wanted.includes(arm64Suite) ? (['arm64'] as const) : []),
  ]);
  const work = mkdtempSync(join(tmpdir(), 'skein-repository-'));
  const steps: StepReport[] = [];
  try {
    for (const suite of wanted) await suite.addPackages?.(join(work, 'release'), options);
    const repository = await makeRepository(work, [...architectures], options);
    for (const suite of wanted) steps.push(...(await suite.run(repository, options)));
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
  return { passed: steps.every(({ passed }) => passed), steps };
}
