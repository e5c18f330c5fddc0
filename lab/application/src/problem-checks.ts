// What a step may do to the cluster's list of problems (P15). A step without a fault raises no
// problem, and no step leaves one behind.

import type { Problem } from '@skein/contracts';
import { demandEqual, soon } from './checks';
import type { Operator } from './step';

/** These come from the machine of the trial. */
const ofTrial = ['wireguard_missing', 'nats_outdated'];
/** The steps `promote` and `secrets` end these. */
const forLaterSteps = ['too_few_managers', 'secrets_on_removed_host'];
/** An agent remembers a failed connection for a minute. */
const endsWithinMs = 120_000;

const textOf = (problems: readonly Problem[]): string =>
  problems
    .filter(({ code, isNote }) => !isNote && !ofTrial.includes(code))
    .map(({ code, subject, detail }) => `${code} of ${subject} (${detail})`)
    .join('; ');

/** Names the problems that the cluster has announced since that time. */
export async function problemsSince(operator: Operator, wallMs: number): Promise<string> {
  const lines = await soon(() => operator.skein('events --prefix problem.started --json'));
  const bodies = lines
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => (JSON.parse(line) as { body: Problem & { at: number } }).body);
  return textOf(bodies.filter(({ at }) => at >= wallMs));
}

export function untilNoProblem(operator: Operator): Promise<void> {
  return soon(async () => {
    const { problems } = JSON.parse(await operator.skein('problem list --json')) as {
      problems: Problem[];
    };
    const left = problems.filter(({ code }) => !forLaterSteps.includes(code));
    demandEqual('the problems that are left', textOf(left), '');
  }, endsWithinMs);
}
