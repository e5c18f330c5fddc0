// Carries out one step of a plan. It first reads the step's subject again, and goes on only if a
// new plan begins with the same step. If-Match closes the gap between that read and the write.

import { SkeinError, type NetworkFault } from '@skein/contracts';
import { canonicalJson, formatPort } from '@skein/share';
import type { Session } from '../framework/session';
import { demandStagesPassed, warnOfPolicy } from '../network/network';
import { downHostAdvice } from '../output/network-hosts';
import { optionsOf } from '../service/service';
import { refresh, type ClusterState } from './cluster-state';
import type { Configuration } from './file-format';
import { planSubject } from './plan';
import { subjectText } from './plan-text';
import type { Action, Step } from './step';

export interface Run extends Session {
  readonly wanted: Configuration;
  readonly cluster: ClusterState;
  readonly steps: readonly Step[];
  /** How long a request waits for the hosts, in milliseconds. */
  readonly wait: number;
  readonly warn: (text: string) => void;
}

/** Revisions also change by themselves, for example when a host goes down. */
const maxAttempts = 5;
const ofNetwork = '/v1/networks/{network}';
const ofService = `${ofNetwork}/services/{service}` as const;

/** Returns false if the step is no longer needed. */
export async function runStep(run: Run, step: Step): Promise<boolean> {
  const { api, wanted, cluster, steps } = run;
  const { section, name, action } = step;
  for (let attempt = 1; ; attempt += 1) {
    // The ETag of a service also counts its backends, so the store's records do not tell it.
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
      await send(run, step, service?.revision ?? revisionOf(cluster, step));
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

function revisionOf(cluster: ClusterState, { section, name, action }: Step): number {
  if (section === 'defaults') return cluster.defaults.revision;
  if (section === 'hosts') return cluster.hosts.get(name)?.revision ?? 0;
  const network = cluster.networks.get(name);
  if (action.kind === 'set rules') return network?.rulesRevision ?? 0;
  if (action.kind === 'delete service') return network?.declarations.get(action.service) ?? 0;
  return network?.revision ?? 0;
}

/** The routes for ports and for the schedule have no If-Match. */
async function send(run: Run, { name: network, action }: Step, revision: number): Promise<unknown> {
  const { api, wait } = run;
  const guarded = api.unlessChanged(revision);
  switch (action.kind) {
    case 'change defaults':
      return guarded.patch('/v1/cluster/defaults', action.change);
    case 'change schedule':
      return api.patch('/v1/cluster/backup-schedule', action.change);
    case 'change labels':
      return guarded.patch('/v1/hosts/{host}', { trustedLabels: action.labels }, { host: network });
    case 'create':
      return api.post('/v1/networks', action.spec);
    case 'change':
      return changeNetwork(run, network, action, revision);
    case 'add subnet':
      return guarded.post(`${ofNetwork}/subnets`, action.subnet, { network });
    case 'set rules': {
      const body = { rules: action.rules };
      return warnOfHosts(run, await guarded.post(`${ofNetwork}/policy`, body, { network, wait }));
    }
    case 'delete':
      return guarded.delete(ofNetwork, { network });
    case 'declare service': {
      const { service: name, flags, labels } = action;
      const options = { ...optionsOf(flags), hasAddress: flags.address ?? null };
      return api.post(`${ofNetwork}/services`, { name, options, labels }, { network });
    }
    case 'change service': {
      const { service, flags, labels } = action;
      const given = Object.entries(optionsOf(flags)).map(([name, value = null]) => [name, value]);
      const body = { options: Object.fromEntries(given) as object, labels };
      return guarded.patch(ofService, body, { network, service });
    }
    case 'delete service':
      return guarded.delete(ofService, { network, service: action.service, keepBackends: true });
    case 'publish': {
      const body = { ports: [formatPort(action.port)], hosts: action.port.hosts };
      const values = { network, service: action.service, wait };
      return warnOfHosts(run, await api.post(`${ofService}/ports`, body, values));
    }
    case 'unpublish': {
      const values = { network, service: action.service, ports: formatPort(action.port), wait };
      return warnOfHosts(run, await api.delete(`${ofService}/ports`, values));
    }
  }
}

async function changeNetwork(
  run: Run,
  network: string,
  { change }: Extract<Action, { kind: 'change' }>,
  revision: number,
): Promise<void> {
  const values = { network, wait: run.wait, allowAbsent: change.routes && true };
  const made = await run.api.unlessChanged(revision).patch(ofNetwork, change, values);
  warnOfHosts(run, made);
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
  if (change.policy === 'deny' && made.endpoints > 0) await warnOfPolicy(run, made);
}

function warnOfHosts(
  { warn }: Run,
  reply: { behind: string[]; hostFaults?: NetworkFault[]; olderHosts?: string[] },
): void {
  const { behind, hostFaults = [], olderHosts = [] } = reply;
  for (const { host, message } of hostFaults) warn(`${host} failed to program it: ${message}`);
  if (behind.length > 0) warn(`Not confirmed by ${behind.join(', ')}. ${downHostAdvice}`);
  if (olderHosts.length > 0)
    warn(`Domain rules allow nothing on ${olderHosts.join(', ')} until you upgrade Skein there`);
}
