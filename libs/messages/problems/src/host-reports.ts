// What an agent reports: faults, which its replies carry too (P6, P7), and other problems. The
// registry turns both into problems for all hosts, and `skein doctor` for its own machine.

import { noNetwork } from '@skein/contracts';
import type { AgentFault, ErrorCode, HostFault, ReportedProblem } from '@skein/contracts';
import { inNetwork, ofHost, ofNetwork, problemOf, type RaisedProblem } from './raise';
import type { Circumstances, Subject } from './raise';
import { hostProblems } from './table/hosts';
import { isProblemCode, problemTable, rebootMs, type ProblemCode } from './table/table';
import { textOf, wordingOf, type ReportId, type ValuesOf } from './wording';

/** Only `fault` and `report` make such a text, so no part can word a problem by itself. */
type Worded = string & { readonly isFromTable: true };
export type Fault = AgentFault & { readonly message: Worded };
export type Report = ReportedProblem & { readonly detail: Worded };

/** `about.code`: the error that requests fail with, if that is not the code of the problem. */
export function fault<Id extends ReportId<keyof typeof hostProblems>>(
  id: Id,
  values: ValuesOf<Id>,
  about: Omit<AgentFault, 'code' | 'message'> & { code?: ErrorCode } = { vni: noNetwork },
): Fault {
  return { code: wordingOf(id).code, ...about, message: textOf(id, values) as Worded };
}

export function report<Id extends ReportId>(
  id: Id,
  values: ValuesOf<Id>,
  subject: Pick<ReportedProblem, 'network' | 'name'> = {},
  isCertain = true,
): Report {
  const detail = textOf(id, values) as Worded;
  return { code: wordingOf(id).code, ...subject, detail, ...(!isCertain && { isTentative: true }) };
}

export interface ReportingHost {
  readonly id: string;
  readonly name?: string;
  readonly faults?: readonly HostFault[] | undefined;
  readonly isDraining?: boolean | undefined;
}

type ProblemsByError = Readonly<Partial<Record<ErrorCode, ProblemCode>>>;

/** The problems of the faults that have the code of an error. */
const problemsOfHost: ProblemsByError = {
  // The agent has not learned yet that the drain has ended.
  host_draining: 'start_failed',
  unavailable: 'host_not_following',
  deadline_exceeded: 'host_not_following',
  unknown_outcome: 'host_not_following',
  version_unsupported: 'host_too_old',
};
const problemsOfEndpoint: ProblemsByError = {
  ...problemsOfHost,
  program_failed: 'endpoint_failed',
  sandbox_not_found: 'endpoint_failed',
};

/** What the host failed to program, and why. */
export function hostFaultText({ network, endpoint, code, message }: HostFault): string {
  const where = endpoint === undefined ? network : `${endpoint} on ${network}`;
  return `${where === undefined ? '' : `${where}: `}${message} (${code})`;
}

export const isDrainFault = ({ code }: HostFault): boolean => code === 'host_draining';

/** The agent's fault names the containers that wait. */
export function drainText(faults: readonly HostFault[]): string {
  const waiting = faults.filter(isDrainFault).map(({ message }) => message);
  return [textOf('host_drained.host', {}), ...waiting].join('. ');
}

export function faultProblems(host: ReportingHost): RaisedProblem[] {
  const { faults = [], isDraining = false } = host;
  // Each port has a subject of its own, so that its mute hides no other.
  const subjectOf = ({ port }: HostFault): Subject => {
    const own = ofHost(host);
    return port === undefined ? own : { ...own, subject: `${own.subject}:${port}` };
  };
  const problems = faults
    .filter((found) => !isDraining || !isDrainFault(found))
    .map((found) =>
      received(codeOfFault(found), subjectOf(found), hostFaultText(found), {
        network: found.network,
      }),
    );
  if (!isDraining) return problems;
  // Containers wait after each planned reboot, until the operator ends the drain.
  const patienceMs = faults.some(isDrainFault) ? rebootMs : undefined;
  return [...problems, received('host_drained', ofHost(host), drainText(faults), { patienceMs })];
}

function codeOfFault({ code, endpoint }: HostFault): string {
  const byError = endpoint === undefined ? problemsOfHost : problemsOfEndpoint;
  if (Object.hasOwn(byError, code)) return byError[code as ErrorCode] ?? code;
  return code in hostProblems ? code : 'host_fault';
}

/** Makes a problem of a text that an agent has worded. A newer agent may know more codes. */
function received(
  given: string,
  subject: Subject,
  text: string,
  more: Circumstances,
): RaisedProblem {
  const code = isProblemCode(given) ? given : 'host_fault';
  return problemOf({ code, ...problemTable[code] }, subject, text, more);
}

export function reportedProblem(host: ReportingHost, reported: ReportedProblem): RaisedProblem {
  const { code, network, name, detail, isTentative } = reported;
  const facts = { hosts: [host.id], ...(isTentative && { patienceMs: Infinity }) };
  if (network === undefined) return received(code, ofHost(host), detail, facts);
  const subject = name === undefined ? ofNetwork(network) : inNetwork(network, 'service', name);
  return received(code, subject, detail, facts);
}
