// Makes a release of this clone, and runs the parts that install it.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ApplicationReport, StepReport } from '../run';
import { demandMachine, ownArchitecture, type RunOptions } from '../systems';
import { arm64Part } from './arm64-part';
import { examplesPart } from './examples-part';
import { installPart } from './install-part';
import { makeRepository } from './repository';
import { upgradePart } from './upgrade-part';

const parts = [installPart, examplesPart, upgradePart, arm64Part];
export const releasePartNames = parts.map(({ name }) => name);

export const programsForRelease = (only?: readonly string[]): string[] => [
  'gpg',
  ...chosen(only).flatMap(({ programs }) => programs),
];
const chosen = (only?: readonly string[]) =>
  parts.filter(({ name }) => only?.includes(name) ?? true);

export async function runRelease(options: RunOptions): Promise<ApplicationReport> {
  await demandMachine('release', programsForRelease(options.only), options.signal);
  const wanted = chosen(options.only);
  const architectures = new Set(
    wanted.map((part) => (part === arm64Part ? 'arm64' : ownArchitecture)),
  );
  const work = mkdtempSync(join(tmpdir(), 'skein-repository-'));
  const steps: StepReport[] = [];
  try {
    for (const part of wanted) await part.addPackages?.(join(work, 'release'), options);
    const repository = await makeRepository(work, [...architectures], options);
    for (const part of wanted) steps.push(...(await part.run(repository, options)));
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
  return { passed: steps.every(({ passed }) => passed), steps };
}
