// The report of `skein doctor`, which names the causes first. Pure.

import { listed } from '@skein/basics';
import { colors } from '@skein/cli-output';
import type { RemedyStep } from '@skein/contracts';
import { printableLine } from '@skein/machine';
import { groupByCause } from '@skein/problems';
import type { Finding } from './finding';

export interface Cause extends Finding {
  readonly consequences: readonly Finding[];
}

/**
 * Returns the problems that follow from no other, the most urgent first. A cause is as bad as the
 * worst of its consequences.
 */
export function causesOf(findings: readonly Finding[]): Cause[] {
  const isBroken = ({ state }: Finding): boolean => state === 'broken';
  const problems = findings.filter(({ state }) => state !== 'ok');
  const groups = groupByCause(problems, ({ problem: code, hosts }) => ({ code, hosts }));
  const causes = groups.map(([cause, ...consequences]): Cause => {
    const state = consequences.some(isBroken) ? 'broken' : cause.state;
    return { ...cause, state, consequences };
  });
  return [...causes.filter(isBroken), ...causes.filter((cause) => !isBroken(cause))];
}

const marks = {
  ok: colors.green('✔'),
  warning: colors.yellow('!'),
  broken: colors.red('✘'),
  unknown: colors.yellow('?'),
};

export const lineOf = ({ check, state, detail }: Finding): string =>
  `${marks[state]} ${colors.bold(check)}: ${printableLine(detail)}`;

function stepText(step: RemedyStep): string {
  if (step.action === 'boot') return `start the machine ${step.host}`;
  return `run${step.host === undefined ? '' : ` on ${step.host}`}: ${colors.bold(step.command)}`;
}

export function causeLines(cause: Cause): string[] {
  const affected = new Set(cause.consequences.map(({ check }) => check));
  const checks = [...affected].filter((check) => check !== cause.check);
  return [
    lineOf(cause),
    ...(cause.remedy ?? []).map((step) => `  → ${stepText(step)}`),
    ...(checks.length === 0 ? [] : [colors.dim(`  This also affects: ${listed(checks, 8)}`)]),
  ];
}

/** Returns one line for all checks that have passed, or none if there are none. */
export function passedLines(findings: readonly Finding[]): string[] {
  const troubled = new Set(findings.flatMap(({ check, state }) => (state === 'ok' ? [] : check)));
  const names = findings
    .filter(({ check }) => !troubled.has(check))
    .map(({ check, url }) => (url === undefined ? check : `${check} ${url}`));
  const heading = troubled.size === 0 ? 'all is well' : 'in order';
  return names.length === 0 ? [] : [`${marks.ok} ${heading}: ${[...new Set(names)].join(', ')}`];
}
