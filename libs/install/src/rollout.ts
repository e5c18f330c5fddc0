// Leads all hosts through the stages of new secrets (rotation.ts): the managers one at a time, then the workers. Each host's upkeep does
// the work. A stage begins only when all hosts have confirmed the one before, so the cluster keeps working wherever this is interrupted.

import type { Rollout } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import type { ManagerSecrets } from './cluster-keys';

export interface RolloutNeeds {
  /** Those of this manager, as they are now. */
  readSecrets(): ManagerSecrets;
  /** Gives this manager the stages of new secrets. The others fetch them from it. */
  plan(): Promise<void>;
  announce(rollout: Rollout): Promise<void>;
  /** Throws unless the first manager that waits confirms the generation, or all hosts if none waits, and all managers then work. */
  untilLoaded(rollout: Rollout): Promise<void>;
  done(text: string): void;
}

/** By the number of stages that remain. */
const stageTexts = [
  'All hosts refuse the old secrets',
  'All hosts use the new secrets',
  'All hosts accept the new secrets beside the old ones',
];

/** `managers`: their ids, this one first. */
export async function replaceSecrets(
  managers: readonly string[],
  last: Rollout | undefined,
  needs: RolloutNeeds,
): Promise<void> {
  const ownGeneration = (): number => needs.readSecrets().generation ?? 0;
  const load = async (rollout: Rollout): Promise<void> => {
    await needs.announce(rollout);
    await needs.untilLoaded(rollout);
  };
  // Workers are last: one that restarts must get its credential from a registry with the new key.
  const loadOneByOne = async (generation: number): Promise<void> => {
    for (let at = 0; at <= managers.length; at += 1)
      await load({ generation, waiting: managers.slice(at), isFinished: false });
  };
  const loadUpcoming = async (): Promise<void> => {
    for (;;) {
      const [next, ...later] = needs.readSecrets().upcoming ?? [];
      if (next?.generation === undefined) return;
      await loadOneByOne(next.generation);
      needs.done(stageTexts[later.length] ?? '');
    }
  };
  const finished = (): Rollout => ({ generation: ownGeneration(), waiting: [], isFinished: true });

  if (isInterrupted(needs.readSecrets(), last)) {
    // In its turn, this manager may fetch a later stage from another.
    for (let loaded: number | undefined; loaded !== ownGeneration();) {
      loaded = ownGeneration();
      await loadOneByOne(loaded);
    }
    await loadUpcoming();
    // Those secrets may have been stolen meanwhile, so new ones follow.
    needs.done('Finished the replacement that was interrupted');
  } else {
    await load(finished());
    needs.done('All hosts are ready');
  }
  await needs.plan();
  if (!isInterrupted(needs.readSecrets(), undefined)) {
    const message = 'The upkeep has changed the secrets meanwhile: try again';
    throw new SkeinError('change_in_progress', message);
  }
  await loadUpcoming();
  await needs.announce(finished());
}

export const isInterrupted = (
  { upcoming = [] }: ManagerSecrets,
  last: Rollout | undefined,
): boolean => last?.isFinished === false || upcoming.length > 0;
