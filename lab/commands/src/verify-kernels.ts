// skein verify kernels: joins a QEMU guest with each of Debian's kernels to a manager, and prints a table of the checks. The
// implementation is in lab/application/src/kernels.

import { checkNames, kernels, runKernels, type KernelsReport } from '@skein/application';
import type { Output } from '@skein/cli-output';
import { checkTable } from './check-table';
import { chosenNames } from './known-names';
import { packagePathOf, type ApplicationChoices } from './verify-application';
import { runProof, type ProofOptions } from './verify-run';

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

function reportText(out: Output, { kernels: reports }: KernelsReport): string {
  const columns = reports.map((report) => ({
    ...report,
    name: report.kernel,
    title: `Linux ${report.kernel}`,
  }));
  return checkTable(out, columns, '--kernel KERNEL --only CHECK');
}
