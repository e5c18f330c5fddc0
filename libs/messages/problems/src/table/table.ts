// The table of problems. A cause comes before every problem that can follow from it. Of
// independent problems, the earlier one should be mended first.

import { accessProblems } from './access';
import { hostProblems } from './hosts';
import type { ProblemKind } from './kind';
import { networkProblems } from './networks';
import { upkeepProblems } from './upkeep';

export { rebootMs, usualPatienceMs } from './kind';
export { managerAdvice, programCost } from './upkeep';

/** The table in the sections of the reference. */
export const problemSections = {
  'Access to the cluster': accessProblems,
  'Hosts and paths': hostProblems,
  'Networks, containers and devices': networkProblems,
  Maintenance: upkeepProblems,
};

const all = { ...accessProblems, ...hostProblems, ...networkProblems, ...upkeepProblems };

export type Table = typeof all;
export type ProblemCode = keyof Table;

export const problemTable: Readonly<Record<ProblemCode, ProblemKind<ProblemCode>>> = all;

export function isProblemCode(code: string): code is ProblemCode {
  return Object.hasOwn(problemTable, code);
}

/** Undefined for a code of a newer release. */
export function kindOf(code: string | undefined): ProblemKind<ProblemCode> | undefined {
  return code !== undefined && isProblemCode(code) ? problemTable[code] : undefined;
}
