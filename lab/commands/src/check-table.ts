// Prints the results of the same checks in several settings, with a column for each setting.

import type { CheckReport } from '@skein/application';
import type { Output } from '@skein/cli-output';
import { mark } from './verify-run';

export interface CheckColumn {
  readonly name: string;
  readonly title: string;
  readonly passed: boolean;
  readonly checks: readonly CheckReport[];
}

/** `repeatWith`: the options that run a failed check again. */
export function checkTable(
  out: Output,
  columns: readonly CheckColumn[],
  repeatWith: string,
): string {
  const names = new Set(columns.flatMap(({ checks }) => checks.map(({ name }) => name)));
  const rows = [...names].map((name) => [
    name,
    ...columns.map(({ checks }) => {
      const found = checks.find((check) => check.name === name);
      return found === undefined ? 'not run' : `${mark(found.passed)} ${found.seconds} s`;
    }),
  ]);
  const passed = columns.every((column) => column.passed);
  return [
    ...columns.flatMap((column) => [
      `${mark(column.passed)} ${column.title}`,
      ...column.checks.map((check) => `    ${mark(check.passed)} ${check.name}: ${check.text}`),
    ]),
    `\n${out.table(['check', ...columns.map(({ name }) => name)], rows, 'no checks')}\n`,
    `${mark(passed)} ${passed ? 'all checks passed' : `a check failed; repeat it with ${repeatWith}`}`,
  ].join('\n');
}
