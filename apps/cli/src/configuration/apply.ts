// skein diff and skein apply.

import { counted } from '@skein/cli-output';
import { errorCodes, exitCodes, SkeinError, type FlowList } from '@skein/contracts';
import { stderr } from '@skein/machine';
import { parseSelector, ruleText, selectorKey } from '@skein/share';
import { untilInterrupt } from '../framework/interrupt';
import { invalidField, invalidOption } from '../framework/invalid-field';
import { canAsk, demandConsent, type Session } from '../framework/session';
import { lostAddressWarnings } from '../network/lost-addresses';
import { awaitRuntimes, maxWaitMs, stagesWaitMs, warnOfPolicy } from '../network/network';
import { reportFailure } from '../output/failure';
import { Steps } from '../output/steps';
import { listed } from '../output/texts';
import { coverageNotes, flowTable } from '../policy/flows';
import { readCluster, type ClusterState } from './cluster-state';
import { readConfiguration, type Configuration } from './file-format';
import { planCluster } from './plan';
import { planText, stepJson, titleOf } from './plan-text';
import { demandNoFaults, faultText, runStep, type Run } from './run-step';
import { errorIn, isMarked, type Step } from './step';
import { runInOrder } from './step-order';
import { checkSteps } from './step-requests';

interface DiffOptions {
  readonly file: readonly string[];
  readonly prune?: boolean;
}

interface ApplyOptions extends DiffOptions {
  readonly yes?: boolean;
  readonly wait?: number;
}

type Plan = Awaited<ReturnType<typeof makePlan>>;

/**
 * Only a difference ends with the exit code of a conflict, so that CI can tell it from a refusal.
 */
export async function diff(session: Session, options: DiffOptions) {
  const { out } = session;
  let plan: Plan;
  try {
    plan = await makePlan(session, options);
  } catch (thrown) {
    if (errorCodes[SkeinError.from(thrown).code].exit !== exitCodes.conflict) throw thrown;
    reportFailure(thrown, out.json);
    process.exitCode = exitCodes.usage;
    return;
  }
  for (const fault of hostFaultsOf(plan.wanted, plan.cluster)) plan.progress.warn(fault);
  await warnOfKeptRules(session, plan);
  const changed = plan.steps.length > 0 || plan.notPruned.length > 0;
  out.show({ ...jsonOf(plan), changed }, () => textOf(session, plan));
  if (changed) process.exitCode = exitCodes.conflict;
}

export async function apply(session: Session, options: ApplyOptions) {
  const { out } = session;
  const { yes, wait = stagesWaitMs } = options;
  if (wait > maxWaitMs) throw invalidField('wait', `expected at most ${maxWaitMs}`);
  const plan = await makePlan(session, options, true);
  const { steps, progress } = plan;
  if (steps.length === 0) {
    demandNoFaults(hostFaultsOf(plan.wanted, plan.cluster));
    return out.show(jsonOf(plan, 0), () => textOf(session, plan));
  }
  const marked = steps.filter(({ changes }) => changes.some(isMarked)).length;
  if (!out.json) out.line(textOf(session, plan));
  else if (marked > 0 && !yes && canAsk()) stderr.line(textOf(session, plan));
  const question = `${counted(marked, 'step')} would open or delete something. Apply?`;
  if (marked > 0 && !(await demandConsent(question, yes))) return;

  const run: Run = { ...session, ...plan, wait, warn: (text) => progress.warn(text), denying: [] };
  const interrupt = untilInterrupt();
  const done = new Set<Step>();
  const runAndReport = async (step: Step): Promise<void> => {
    if (interrupt.aborted) throw new SkeinError('unavailable', 'Interrupted');
    const title = `${steps.indexOf(step) + 1}/${steps.length} ${titleOf(step)}`;
    const running = runStep(run, step, () => done.add(step)).catch((thrown: unknown) =>
      plan.located(errorIn(step, thrown)),
    );
    await progress.run(title, running, (isSent) => (isSent ? title : `${title}: not needed`));
    done.add(step);
  };
  try {
    await runInOrder(steps, runAndReport, (step) => done.has(step));
    await checkResult(run, options);
  } catch (thrown) {
    const notDone = steps.flatMap((step, at) => (done.has(step) ? [] : at + 1));
    if (out.json) out.line(JSON.stringify({ ...jsonOf(plan, done.size), notDone }, null, 2));
    throw stopped(thrown, done.size, steps.length);
  } finally {
    // These warnings wait for the end, because a later step may close a way past the rules.
    for (const network of run.denying) await warnOfPolicy(run, network);
  }
  out.show(jsonOf(plan, done.size), () => resultText(plan));
}

async function makePlan(session: Session, { file, prune }: DiffOptions, checkRole = false) {
  const { api, out } = session;
  const [path = '', second] = file;
  if (second !== undefined) throw invalidOption('file', '--file is given twice: use one file');
  const { wanted, located } = readConfiguration(path);
  if (prune && wanted.networks === undefined)
    throw invalidOption('prune', 'The file has no `networks`; to delete all, write `networks: {}`');
  const cluster = await readCluster(api, wanted.alerts !== undefined);
  const progress = new Steps(out);
  const down = [...cluster.hosts].flatMap(([name, { isUp }]) => (isUp ? [] : name));
  if (down.length > 0)
    progress.warn(`These hosts are down, and may still follow older rules: ${listed(down)}`);
  const notPruned = [...cluster.networks]
    .filter(([name]) => prune && !wanted.networks?.has(name))
    .filter(([, network]) => network.hasContainers && !network.isOnlyOfCompose)
    .map(([name]) => name);
  if (notPruned.length > 0)
    progress.warn(`Not pruned, since they have containers: ${listed(notPruned)}`);
  try {
    const steps = planCluster(wanted, cluster, prune);
    await checkSteps(api, steps, checkRole);
    for (const { name, action } of steps) {
      if (action.kind !== 'change') continue;
      for (const warning of await lostAddressWarnings(api, name, action.change.services))
        progress.warn(warning);
    }
    const plan = { wanted, cluster, steps, notPruned, progress, located };
    return { ...plan, refused: await refusedFlows(session, plan, progress) };
  } catch (thrown) {
    return located(thrown);
  }
}

/** Returns, by network, the recent flows that its new rules or its new `deny` would not allow. */
async function refusedFlows(
  { api }: Session,
  { wanted, cluster, steps }: Pick<Run, 'wanted' | 'cluster' | 'steps'>,
  progress: Steps,
): Promise<Map<string, FlowList>> {
  const refused = new Map<string, FlowList>();
  for (const step of steps) {
    const { name: network, action } = step;
    const has = cluster.networks.get(network);
    const isDenying = action.kind === 'change' && action.change.policy === 'deny';
    const isOfRules = isDenying || action.kind === 'set rules';
    if (!isOfRules || !has?.hasContainers || refused.has(network)) continue;
    const body = { rules: wanted.networks?.get(network)?.rules ?? has.rules.map(ruleText) };
    try {
      const tried = await api.post('/v1/networks/{network}/policy', body, {
        network,
        dryRun: true,
      });
      for (const key of tried.unmatched) progress.warn(unmatchedText(network, key));
      if (tried.refused === undefined) continue;
      refused.set(network, tried.refused);
      // Under `deny`, a new rule refuses nothing, so it does not matter which flows are unknown.
      if (has.record.policy === 'deny' && step.changes.every(({ from }) => from === undefined))
        continue;
      for (const note of coverageNotes(tried.refused, network)) progress.warn(note);
    } catch (thrown) {
      if (SkeinError.from(thrown).code !== 'forbidden') throw errorIn(step, thrown);
      progress.warn("Only an operator's token lists the flows that the new rules would refuse");
      break;
    }
  }
  return refused;
}

const unmatchedText = (network: string, key: string): string =>
  `A rule of ${network} names ${key}, which matches no running container`;

/** Warns of the rules that the cluster has already, that stay, and that name nothing. */
async function warnOfKeptRules({ api }: Session, { wanted, cluster, progress }: Plan) {
  for (const [network, { rules }] of wanted.networks ?? []) {
    if (!rules?.length || cluster.networks.get(network)?.hasContainers !== true) continue;
    const sides = rules.flatMap(({ from, to }) => [from, to]);
    const kept = sides.map((side) => selectorKey(parseSelector(side, 'rules')));
    const { unmatched } = await api.get('/v1/networks/{network}/policy', { network });
    for (const key of unmatched.filter((stored) => kept.includes(stored))) {
      const text = unmatchedText(network, key);
      if (!progress.warnings.includes(text)) progress.warn(text);
    }
  }
}

/** Invariant (P11): `apply` reports success only after it has seen that the cluster matches. */
async function checkResult(run: Run, { prune }: DiffOptions): Promise<void> {
  const { api, wanted, steps, wait, warn } = run;
  for (const { name } of steps.filter(({ action }) => action.kind === 'create')) {
    for (const { host, reason } of await awaitRuntimes(run, name, wait))
      warn(`${host} has not confirmed the network ${name}: ${reason}`);
  }
  const cluster = await readCluster(api, wanted.alerts !== undefined);
  demandNoFaults(hostFaultsOf(wanted, cluster));
  const [left] = planCluster(wanted, cluster, prune);
  if (left === undefined) return;
  throw new SkeinError('precondition_failed', `The cluster differs again: ${titleOf(left)}`);
}

/** Returns a sentence for each fault that a host has with a network or a port of the file. */
function hostFaultsOf(wanted: Configuration, cluster: ClusterState): string[] {
  return [...(wanted.networks?.keys() ?? [])].flatMap((name) =>
    (cluster.networks.get(name)?.hostFaults ?? []).map(
      (fault) => `${faultText(fault)} (network ${name})`,
    ),
  );
}

function stopped(thrown: unknown, done: number, total: number): SkeinError {
  const { code, message, field, facts, cause } = SkeinError.from(thrown);
  const progress = `${done} of ${total} steps are done; the same command plans the rest`;
  return new SkeinError(code, message, { field, facts: { ...facts, progress }, cause });
}

function resultText({ notPruned }: Plan): string {
  if (notPruned.length === 0) return 'the cluster matches the file';
  return `the cluster still has ${counted(notPruned.length, 'network')} that the file does not name`;
}

function textOf({ out }: Session, plan: Plan): string {
  const { steps, refused } = plan;
  if (steps.length === 0) return `nothing to change: ${resultText(plan)}`;
  const tables = [...refused].flatMap(([network, { flows, collected, allowed = 0 }]) => {
    if (collected === 'none') return [];
    if (flows.length + allowed === 0)
      return `no connection was seen lately in ${network}, so its rules are untested`;
    if (flows.length === 0)
      return `the rules of ${network} allow every connection that was seen lately`;
    return `seen lately in ${network}, and not allowed by its rules:\n${flowTable(out, flows, '')}`;
  });
  return [planText(steps), ...tables].join('\n\n');
}

/** `done` is the number of finished steps. Without it, `changed` tells what would happen. */
function jsonOf({ steps, notPruned, refused, progress }: Plan, done?: number) {
  return {
    changed: (done ?? steps.length) > 0,
    done,
    steps: steps.map(stepJson),
    notPruned,
    refused: Object.fromEntries(refused),
    warnings: progress.warnings,
  };
}
