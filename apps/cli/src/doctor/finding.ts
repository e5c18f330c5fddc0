// One result of `skein doctor`: a problem of the cluster's list, or of a check on this machine.

import type { Problem, RemedyStep } from '@skein/contracts';
import { ofCluster, ofHost, raise, type Circumstances } from '@skein/problems';
import type { ReportId, ValuesOf } from '@skein/problems';

export interface Finding extends Partial<
  Pick<Problem, 'subject' | 'since' | 'isMuted' | 'isNote'>
> {
  readonly check: string;
  /** `unknown`: the check could not find out. */
  readonly state: 'ok' | 'warning' | 'broken' | 'unknown';
  readonly detail: string;
  /** A code of the table, which may be that of a newer release. Absent if the state is `ok`. */
  readonly problem?: string | undefined;
  /** The ids of the hosts that it concerns. */
  readonly hosts?: readonly string[] | undefined;
  readonly remedy?: readonly RemedyStep[] | undefined;
  /** Where the checked service has answered. */
  readonly url?: string;
}

export const passed = (check: string, detail: string): Finding => ({ check, state: 'ok', detail });

export function unknown(check: string, reason: string): Finding {
  return { check, state: 'unknown', detail: `could not find out: ${reason}` };
}

/** For a check of `doctor` itself. It has no subject, so the cluster's list cannot replace it. */
export function failed<Id extends ReportId>(
  check: string,
  id: Id,
  values: ValuesOf<Id>,
  circumstances: Circumstances = {},
): Finding {
  const [host] = circumstances.hosts ?? [];
  const subject = host === undefined ? ofCluster : ofHost({ id: host });
  const raised = raise(id, subject, values, circumstances);
  const { severity: state, detail, code: problem, hosts, remedy = [] } = raised;
  return { check, state, detail, problem, hosts, ...(remedy.length > 0 && { remedy }) };
}

export function findingOf(problem: Problem): Finding {
  const { title: check, severity: state, detail, code, hosts, remedy } = problem;
  const { subject, since, isMuted, isNote } = problem;
  return { check, state, detail, problem: code, hosts, remedy, subject, since, isMuted, isNote };
}
