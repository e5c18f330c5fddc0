// skein verify application and release: run steps on booted hosts, and print the failed requests of each step. The implementation is in
// lab/application.

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import {
  releaseSuiteNames,
  runApplication,
  runRelease,
  stepNamesOf,
  type ApplicationReport,
  type Distribution,
} from '@skein/application';
import { SkeinError } from '@skein/errors';
import type { Output } from '@skein/cli-output';
import { chosenNames } from './known-names';
import { mark, runProof, type ProofOptions } from './verify-run';

export interface ApplicationChoices {
  readonly swarm?: boolean;
  readonly adopt?: boolean;
  readonly sites?: boolean;
  readonly separate?: boolean;
  readonly distribution?: Distribution;
  readonly only?: readonly string[] | undefined;
  readonly package?: string | undefined;
}

export function packagePathOf({ package: file }: ApplicationChoices): string | undefined {
  if (file === undefined) return undefined;
  if (existsSync(file)) return resolve(file);
  throw new SkeinError('invalid_request', `File '${file}' not found`, { field: 'package' });
}

export async function verifyApplication(
  options: Omit<ProofOptions, 'seconds'> & ApplicationChoices,
): Promise<void> {
  const { only, swarm = false, adopt = false, sites = false, distribution = 'debian-13' } = options;
  chosenNames('Step', 'only', only, stepNamesOf({ sites }));
  const debianPackage = packagePathOf(options);
  return runProof(
    'steps',
    { ...options, seconds: 0 },
    (run) =>
      runApplication({
        ...run,
        only,
        debianPackage,
        variant: { distribution, swarm, adopt, sites, separate: options.separate === true },
      }),
    (out, report) => reportText(out, report, '--only STEP'),
  );
}

export async function verifyRelease(
  options: Omit<ProofOptions, 'seconds'> & Pick<ApplicationChoices, 'only'>,
): Promise<void> {
  const { only } = options;
  chosenNames('Part', 'only', only, releaseSuiteNames);
  return runProof(
    'steps',
    { ...options, seconds: 0 },
    (run) => runRelease({ ...run, only }),
    (out, report) => reportText(out, report, `--only and one of ${releaseSuiteNames.join(', ')}`),
  );
}

function reportText(out: Output, { passed, steps }: ApplicationReport, again: string): string {
  const rows = steps.map(({ name, seconds, sent, failed, outageMs, slowestMs }) => [
    name,
    `${seconds} s`,
    String(sent),
    String(Object.values(failed).reduce((sum, count) => sum + count, 0)),
    `${outageMs} ms`,
    `${slowestMs} ms`,
  ]);
  return [
    ...steps.map(({ passed: isGood, title, seen, problems }) =>
      [`${mark(isGood)} ${title}`, ...[...seen, ...problems].map((line) => `    ${line}`)].join(
        '\n',
      ),
    ),
    `\n${out.table(['step', 'took', 'requests', 'failed', 'outage', 'slowest'], rows, 'no steps')}\n`,
    `${mark(passed)} ${passed ? 'all steps passed' : `a step failed; repeat it with ${again}`}`,
  ].join('\n');
}
