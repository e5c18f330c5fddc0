// skein verify kernels: joins a QEMU guest with each of Debian's kernels to a manager, and prints a table of the checks. The
// implementation is in lab/application/src/kernels.

import { checkNames, kernels, runKernels, type KernelsReport } from '@skein/application';
import type { Output } from '@skein/cli-output';
import { chosenNames } from './known-names';
import { packagePathOf, type ApplicationChoices } from './verify-application';
import { mark, runProof, type ProofOptions } from './verify-run';

export interface KernelChoices extends Pick<ApplicationChoices, 'only' | 'package'> {
  readonly kernel?: readonly string[];
}

export async function verifyKernels(
  options: Omit<ProofOptions, 'seconds'> & KernelChoices,
): Promise<void> {
  const { only, kernel } = options;
  chosenNames('Check', 'only', only, checkNames);
  const chosen = chosenNames('Kernel', 'kernel', kernel, kernels);
  const debianPackage = packagePathOf(options);
  return runProof(
    'checks',
    { ...options, seconds: 0 },
    (run) => runKernels(chosen, { ...run, only, debianPackage }),
    reportText,
  );
}

function reportText(out: Output, { passed, kernels: reports }: KernelsReport): string {
  const names = new Set(reports.flatMap(({ checks }) => checks.map(({ name }) => name)));
  const rows = [...names].map((name) => [
    name,
    ...reports.map(({ checks }) => {
      const check = checks.find((each) => each.name === name);
      return check === undefined ? 'not run' : `${mark(check.passed)} ${check.seconds} s`;
    }),
  ]);
  return [
    ...reports.flatMap(({ kernel, passed: isGood, checks }) => [
      `${mark(isGood)} Linux ${kernel}`,
      ...checks.map(({ name, passed: isRight, text }) => `    ${mark(isRight)} ${name}: ${text}`),
    ]),
    `\n${out.table(['check', ...reports.map(({ kernel }) => kernel)], rows, 'no checks')}\n`,
    `${mark(passed)} ${passed ? 'all checks passed' : 'a check failed; repeat it with --kernel KERNEL --only CHECK'}`,
  ].join('\n');
}
