// Carries out one step of a plan. It first reads the step's subject again, and goes on only if a
// new plan begins with the same step. If-Match closes the gap between that read and the write.

import { SkeinError } from '@skein/contracts';
import type { NetworkChange, NetworkFault, ReplyOf, updateNetworkContract } from '@skein/contracts';
import { canonicalJson } from '@skein/share';
import type { Session } from '../framework/session';
import { demandStagesPassed } from '../network/network';
import { downHostAdvice } from '../output/network-hosts';
import { listed } from '../output/texts';
import { refresh, type ClusterState } from './cluster-state';
import type { Configuration } from './file-format';
import { planSubject } from './plan';
import { subjectText } from './plan-text';
import type { Step } from './step';
import { requestOf } from './step-requests';

export interface Run extends Session {
  readonly wanted: Configuration;
  readonly cluster: ClusterState;
  readonly steps: readonly Step[];
  /** How long a request waits for the hosts, in milliseconds. */
  readonly wait: number;
  readonly warn: (text: string) => void;
  /** The networks with endpoints that the steps so far have switched to `deny`. */
  readonly denying: Updated[];
}

type Updated = ReplyOf<typeof updateNetworkContract>;

/** The answers of requests that wait for hosts have these fields. */
interface HostReports {
  readonly behind?: string[];
  readonly hostFaults?: NetworkFault[];
  readonly warnings?: string[];
  readonly unconfirmedHost?: string;
}

/** Revisions also change by themselves, for example when a host goes down. */
const maxAttempts = 5;
/** All hosts often have the same fault. */
const maxFaults = 3;
const ofService = '/v1/networks/{network}/services/{service}';

/** Returns false if the step is no longer needed. It may still fail at a host after `onStored`. */
export async function runStep(run: Run, step: Step, onStored: () => void): Promise<boolean> {
  const { api, wanted, cluster, steps } = run;
  const { section, name, action } = step;
  for (let attempt = 1; ; attempt += 1) {
    // The ETag of a service also counts its backends, so its settings do not tell it.
    const service =
      action.kind === 'change service'
        ? await api.get(ofService, { network: name, service: action.service })
        : undefined;
    // A network that exists by now makes the request fail.
    if (action.kind !== 'create') await refresh(api, cluster, step);
    const [first] = planSubject(wanted, cluster, step);
    if (!isSame(first, step)) {
      const later = steps.slice(steps.indexOf(step) + 1);
      const next = later.find((each) => each.section === section && each.name === name);
      if (isSame(first, next)) return false;
      const message = `Somebody has changed the ${subjectText(step)} since the plan`;
      throw new SkeinError('precondition_failed', message);
    }
    try {
      const revision = service?.revision ?? revisionOf(cluster, step);
      const guarded = revision === undefined ? api : api.unlessChanged(revision);
      const reply = await guarded.call(requestOf(step, run.wait));
      onStored();
      if (action.kind === 'change') checkChange(run, action.change, reply as Updated);
      await demandFollowed(run, reply as HostReports);
      return true;
    } catch (thrown) {
      const isOutdated = SkeinError.from(thrown).code === 'precondition_failed';
      if (!isOutdated || attempt === maxAttempts) throw thrown;
    }
  }
}

function isSame(one: Step | undefined, other: Step | undefined): boolean {
  const textOf = (step: Step | undefined) =>
    canonicalJson([step?.action, step?.changes.map(({ opens: _, ...change }) => change)]);
  return textOf(one) === textOf(other);
}

/** Undefined if the step's route has no If-Match. */
function revisionOf(cluster: ClusterState, { name, action }: Step): number | undefined {
  const network = cluster.networks.get(name);
  switch (action.kind) {
    case 'change defaults':
      return cluster.defaults.revision;
    case 'change labels':
      return cluster.hosts.get(name)?.revision ?? 0;
    case 'change':
    case 'add subnet':
    case 'delete':
      return network?.revision ?? 0;
    case 'set rules':
      return network?.rulesRevision ?? 0;
    case 'delete service':
      return network?.declarations.get(action.service) ?? 0;
    default:
      return undefined;
  }
}

function checkChange(run: Run, change: NetworkChange, made: Updated): void {
  const { name: network } = made;
  // Later steps may open what only the finished change protects.
  if (change.encrypted !== undefined) demandStagesPassed(made);
  if (change.onHostLoss !== undefined && made.isFencePending) {
    const message = `Network ${network} is not fenced yet. ${downHostAdvice}`;
    throw new SkeinError('deadline_exceeded', message);
  }
  for (const [prefix, via] of Object.entries(change.routes ?? {})) {
    if (via !== null && made.routeGateways?.[prefix] === undefined)
      run.warn(`The route to ${prefix} has no effect until ${via} is attached to ${network}`);
  }
  if (change.policy === 'deny' && made.endpoints > 0) run.denying.push(made);
}

/**
 * Throws if a host that is up has not programmed the step, since later steps may open what this one
 * protects. A port that is in use on a host protects nothing, and is reported after the last step.
 */
async function demandFollowed({ api, wait, warn }: Run, reply: HostReports): Promise<void> {
  const { behind = [], hostFaults = [], warnings = [], unconfirmedHost } = reply;
  for (const warning of warnings) warn(warning);
  if (unconfirmedHost !== undefined)
    warn(`The device may reach the containers on ${unconfirmedHost} until that host confirms`);
  demandNoFaults(hostFaults.filter(({ code }) => code !== 'port_in_use').map(faultText));
  const silent = behind.filter((id) => !hostFaults.some(({ host }) => host === id));
  if (silent.length === 0) return;
  // With `--wait 0`, the operator has chosen to go on without the hosts.
  const hosts = wait === 0 ? [] : await api.list('/v1/hosts', 'hosts');
  const late = hosts.filter(({ id, state }) => state === 'up' && silent.includes(id));
  if (late.length === 0) return warn(`Not confirmed by ${silent.join(', ')}. ${downHostAdvice}`);
  const message = `Not confirmed within ${wait} ms by ${listed(late.map(({ name }) => name))}`;
  throw new SkeinError('deadline_exceeded', message);
}

export function faultText({ host, message }: NetworkFault): string {
  return `Host ${host} cannot follow: ${message}`;
}

export function demandNoFaults(texts: readonly string[]): void {
  if (texts.length > 0)
    throw new SkeinError('program_failed', texts.slice(0, maxFaults).join('. '));
}
