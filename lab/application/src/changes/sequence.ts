// One seeded sequence of changes. After each step, the same names and ports must lead to the same containers on both sides.

import { Random } from '@skein/simulation';
import { lastingProblems } from '@skein/waiting';
import { addService, nextStep, type Step } from './changes';
import { expectedOf, missingIn, observe } from './observe';
import { externalName, type Runtime, type World } from './projects';
import { Side, type Machines } from './side';

export interface SequenceOptions {
  readonly machines: Machines;
  readonly runtime: Runtime;
  readonly seed: number;
  readonly steps: number;
  readonly onStep?: (title: string) => void;
}

export interface SequenceReport {
  /** The last one has the problems, if there are any. */
  readonly steps: readonly string[];
  /** How many answers of the two sides were compared. */
  readonly answers: number;
  readonly problems: readonly string[];
}

/** For containers to start their servers, and for hosts to follow an engine that has restarted. */
const settleMs = 20_000;
const networks = '(shop|blog)_(default|private)';

/** Ends at the first difference. Leaves no container and no network. */
export async function runSequence(options: SequenceOptions): Promise<SequenceReport> {
  const { machines, runtime, seed, onStep } = options;
  const random = new Random(seed);
  const projectOf = (name: string) => ({ name, services: [], isInternal: random.chance(0.5) });
  const world: World = {
    runtime,
    projects: [projectOf('shop'), projectOf('blog')],
    updated: new Set(),
    lastVersion: 0,
  };
  const [bridge, skein] = [new Side(machines, runtime, false), new Side(machines, runtime, true)];
  const report = { steps: [] as string[], answers: 0, problems: [] as readonly string[] };
  const onBoth = async (run: Step['run']): Promise<string[]> => {
    const results = await Promise.allSettled([run(bridge), run(skein)]);
    return results.flatMap((each, at) =>
      each.status === 'rejected'
        ? `${at === 0 ? 'on the bridge' : 'in Skein'}: ${String(each.reason)}`
        : [],
    );
  };
  const take = async ({ title, run }: Step): Promise<void> => {
    report.steps.push(title);
    onStep?.(title);
    report.problems = await onBoth(run);
    if (report.problems.length > 0) return;
    let answers = 0;
    report.problems = await lastingProblems(async () => {
      const [specified, found] = await Promise.all([observe(bridge, world), observe(skein, world)]);
      answers = found.length;
      return [...missingIn(specified, world), ...differences(expectedOf(specified, world), found)];
    }, settleMs);
    report.answers += answers;
  };
  try {
    await take(firstStep(world, random));
    while (report.problems.length === 0 && report.steps.length <= options.steps)
      await take(nextStep(world, random));
  } finally {
    const failed = await onBoth((side) =>
      side.removeAll(side.isSkein ? networks : `${networks}|${externalName(false)}`),
    );
    if (failed.length === 0) await skein.deleteNetworks((name) => name === externalName(true));
    report.problems = [...report.problems, ...failed];
  }
  return report;
}

function firstStep(world: World, random: Random): Step {
  const [shop, blog] = world.projects;
  const added = [shop, shop, blog].map((project) => addService({ world, project, random })?.title);
  const run = async (side: Side): Promise<void> => {
    await side.createNetwork(externalName(side.isSkein));
    for (const project of world.projects) await side.deploy(project);
  };
  return { title: added.join('; '), run };
}

function differences(expected: readonly string[], found: readonly string[]): string[] {
  const extra = [...found];
  const missing = expected.filter(
    (line) => !extra.includes(line) || extra.splice(extra.indexOf(line), 1).length === 0,
  );
  return [...missing.map((line) => `bridge: ${line}`), ...extra.map((line) => `Skein:  ${line}`)];
}
