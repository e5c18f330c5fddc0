// Decides what becomes of the containers whose last start has failed. Pure.

import { errorCodes } from '@skein/contracts';
import type { Container, FailedStart } from '../container';

/** A container with a restart policy that got no network. */
export interface DownContainer {
  readonly name: string;
  /** `waiting`: it starts when the drain ends. `left`: the agent does not start it. */
  readonly state: 'waiting' | 'failed' | 'left';
  readonly reason?: string | undefined;
}

export interface StartSituation {
  readonly isDrained: boolean;
  /** Whether the agent may try the container's start now. */
  readonly isDue: (container: Container) => boolean;
  /** Whether a start by the agent has failed. */
  readonly wasTried: (container: Container) => boolean;
}

export interface StartPlan {
  /** The dependents of a container are started once it runs. */
  readonly starts: { readonly container: Container; readonly dependents: Container[] }[];
  readonly down: DownContainer[];
  /** Whether a container must wait for its start, so that another plan is needed. */
  readonly isWaiting: boolean;
}

/** The host is down for a moment when the cluster returns. */
const passingCodes: ReadonlySet<string> = new Set([
  ...Object.entries(errorCodes).flatMap(([code, { retryable }]) => (retryable ? code : [])),
  ...['deadline_exceeded', 'unknown_outcome', 'host_not_up', 'host_draining'],
]);

/** Takes the code with which the error of a start begins, or an empty text. */
export function causeOfCode(code: string): FailedStart['cause'] {
  if (passingCodes.has(code)) return 'outage';
  return code in errorCodes ? 'refusal' : 'other';
}

/** Whether the container is down only because the agent or the cluster could not serve it. */
export function awaitsCluster({ hasRestartPolicy, failedStart }: Container): boolean {
  return hasRestartPolicy && (failedStart?.cause === 'outage' || failedStart?.cause === 'boot');
}

export function planStarts(failed: readonly Container[], situation: StartSituation): StartPlan {
  const starts: StartPlan['starts'] = [];
  const down: DownContainer[] = [];
  let isWaiting = false;
  for (const container of failed) {
    if (!awaitsCluster(container)) {
      if (staysDown(container) || situation.wasTried(container)) down.push(...asFailed(container));
      continue;
    }
    const dependents = failed.filter((other) => awaitsContainer(other, container));
    const all = [container, ...dependents];
    const isOfBoot = container.failedStart?.cause === 'boot';
    // Its user has seen the error, and Docker applies a restart policy only after the first start.
    const reason = isOfBoot || container.startedAtMs > 0 ? undefined : 'its first start has failed';
    if (reason !== undefined) down.push(...named(all, 'left', reason));
    else if (situation.isDrained) down.push(...named(all, 'waiting'));
    else if (situation.isDue(container)) starts.push({ container, dependents });
    else down.push(...asFailed(container, all));
    isWaiting ||= reason === undefined;
  }
  return { starts, down, isWaiting };
}

/** Names the containers that are down because the start of `cause` has failed. */
export function asFailed(cause: Container, down: readonly Container[] = [cause]): DownContainer[] {
  return named(down, 'failed', cause.failedStart?.error);
}

/** A user starts the members of a pod, and does not know the container with its namespaces. */
function named(
  containers: readonly Container[],
  state: DownContainer['state'],
  reason?: string,
): DownContainer[] {
  return containers.flatMap(({ name, pod }) => (pod ? [] : { name, state, reason }));
}

function staysDown({ hasRestartPolicy, startedAtMs, failedStart }: Container): boolean {
  return hasRestartPolicy && startedAtMs > 0 && failedStart?.cause === 'refusal';
}

function awaitsContainer({ hasRestartPolicy, failedStart }: Container, other: Container): boolean {
  const { awaited } = failedStart ?? {};
  return hasRestartPolicy && (awaited === other.id || awaited === other.name);
}
