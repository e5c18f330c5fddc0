// Runs the steps of a plan in their order. In a large plan, neighbors that cannot affect each other
// run at the same time, so that the store commits and reads for many of them at once.

import { SkeinError } from '@skein/contracts';
import type { Step } from './step';

/** The managers create one network at a time, so more would only wait there, and might time out. */
const maxAtOnce = { creations: 4, others: 16 };
/** Fewer neighbors take about a second one by one, and get their subnets in the file's order. */
const minTogether = 20;

/**
 * Returns or throws only when no step runs any more. No step starts after a failure. `isStored`
 * tells whether a step has changed the cluster.
 */
export async function runInOrder(
  steps: readonly Step[],
  run: (step: Step) => Promise<void>,
  isStored: (step: Step) => boolean,
): Promise<void> {
  for (const waiting of groupsOf(steps)) {
    const failures: unknown[] = [];
    const most = waiting[0]?.action.kind === 'create' ? maxAtOnce.creations : maxAtOnce.others;
    let runners = waiting.length < minTogether ? 1 : most;
    const runWaiting = async (): Promise<void> => {
      while (waiting.length > 0 && failures.length === 0) {
        const step = waiting.shift()!;
        try {
          await run(step);
        } catch (thrown) {
          // After a refusal such as that of a rate limit, fewer runners go on, and at last one.
          const isRefused = SkeinError.from(thrown).code === 'overloaded' && !isStored(step);
          if (isRefused && runners > 1) waiting.unshift(step);
          else failures.push(thrown);
          break;
        }
      }
      runners -= 1;
    };
    await Promise.all(Array.from({ length: runners }, runWaiting));
    if (failures.length > 0) throw failures[0];
  }
}

/** Invariant (P13): a group has steps of one phase, and each is for another network. */
function groupsOf(steps: readonly Step[]): Step[][] {
  const groups: Step[][] = [];
  for (const [at, step] of steps.entries()) {
    const previous = steps[at - 1];
    const isAlike = previous?.phase === step.phase && previous.action.kind === step.action.kind;
    if (isAlike && isIndependent(previous) && isIndependent(step)) groups.at(-1)?.push(step);
    else groups.push([step]);
  }
  return groups;
}

/** A network that is created out of order could get the VNI that another one names. */
function isIndependent({ action }: Step): boolean {
  return action.kind === 'set rules' || (action.kind === 'create' && action.spec.vni === undefined);
}
