// The part of `skein doctor` that checks the way to the managers, and gets their list of problems.

import { all } from '@skein/cli-output';
import type { HostView, Problem } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import type { GatewayAddress } from '../client/address';
import type { Api } from '../client/api';
import { contextRenewal, readContexts, type Context } from '../client/contexts';
import { authorityFindings } from './authority-checks';
import { withCauseOfSilence } from './down-hosts';
import { failed, findingOf, passed, unknown, type Finding } from './finding';
import { natsFindings } from './nats-checks';
import { hostOfUrl } from './probes';

/** `isHost`: this machine is a host of that cluster, and so reaches the others. */
export async function examineCluster(api: Api, isHost = false): Promise<Finding[]> {
  const [ofGateway, ...others] = await Promise.all([
    gateway(api),
    token(api),
    examined('readiness', () => readiness(api), 'not_ready'),
    examined('managers', () => managers(api).catch(unlessForbidden)),
    examined('ipam', () => ipam(api).catch(unlessForbidden)),
    examined('registry', () => registry(api, isHost)),
  ]);
  const findings = [...authorityFindings(api.address.ca, Date.now()), ...ofGateway];
  const isUnusable = findings.some(({ state }) => state === 'broken');
  return isUnusable ? findings : [...findings, ...others.flat()];
}

export async function examined(
  check: string,
  examine: () => Promise<Finding[]>,
  id: 'not_ready' | 'request_failed.doctor' = 'request_failed.doctor',
): Promise<Finding[]> {
  try {
    return await examine();
  } catch (thrown) {
    return [failed(check, id, { error: failureText(thrown) })];
  }
}

/** A token for some networks gets only the problems of those. */
function unlessForbidden(thrown: unknown): Finding[] {
  if (SkeinError.from(thrown).code === 'forbidden') return [];
  throw thrown;
}

function failureText(thrown: unknown): string {
  const { code, message, facts } = SkeinError.from(thrown);
  // The gateway waits for a service for longer than `doctor` does.
  return `${facts['reason'] === 'ABORT_ERR' ? 'does not answer in time' : message} (${code})`;
}

export function contextOf({ source }: GatewayAddress): Context | undefined {
  const { contexts = [] } = source.startsWith('context ') ? readContexts(process.env) : {};
  return contexts.find(({ name }) => source === `context ${name}`);
}

async function gateway(api: Api): Promise<Finding[]> {
  try {
    await api.get('/healthz');
    const url = api.answeringUrl;
    return [{ ...passed('gateway', `${url} answers (from ${api.address.source})`), url }];
  } catch (thrown) {
    const { code, message, facts } = SkeinError.from(thrown);
    const reason = typeof facts['reason'] === 'string' ? `: ${facts['reason']}` : '';
    return [failed('gateway', 'gateway_silent', { error: `${message}${reason} (${code})` })];
  }
}

/** Reports only a refused token. The other checks report all other errors. */
async function token(api: Api): Promise<Finding[]> {
  const refusal = await api.get('/v1/tokens/self').then(() => undefined, SkeinError.from);
  if (refusal?.code !== 'unauthenticated') return [];
  const context = contextOf(api.address);
  const error = `${refusal.message} (${refusal.code})`;
  if (context !== undefined) {
    const renewal = contextRenewal(context, hostOfUrl(api.answeringUrl));
    return [failed('token', 'token_refused.context', { error, renewal })];
  }
  const { hint } = refusal.facts;
  if (typeof hint === 'string') return [failed('token', 'token_refused.hinted', { error, hint })];
  return [failed('token', 'token_refused.plain', { error })];
}

async function readiness(api: Api): Promise<Finding[]> {
  const { leaderId, revision } = await api.get('/readyz');
  const leader = leaderId === 'unknown' ? 'etcd has a leader' : `${leaderId} is the leader`;
  return [passed('readiness', `NATS is connected, ${leader}, revision ${revision}`)];
}

async function managers(api: Api): Promise<Finding[]> {
  const { members, store, natsVersion } = await api.get('/v1/cluster');
  const check = store === 'etcd' ? 'members of etcd' : 'managers';
  const text = all(members.length, { one: 'is healthy', many: 'are healthy' });
  const areHealthy = members.every(({ healthy }) => healthy);
  return [...(areHealthy ? [passed(check, text)] : []), ...natsFindings(natsVersion, api.address)];
}

/** Without ipam, no container gets an address. */
async function ipam(api: Api): Promise<Finding[]> {
  await api.get('/v1/exclusions', { limit: 1 });
  return [passed('ipam', 'answers')];
}

/**
 * Invariant (P15): never passes without the list, since nothing else tells that the cluster is well.
 */
async function registry(api: Api, isHost: boolean): Promise<Finding[]> {
  const [hosts, list] = await Promise.all([
    api.list('/v1/hosts', 'hosts'),
    api.get('/v1/problems', { fresh: true }).catch(failureText),
  ]);
  if (typeof list === 'string') return [unknown('problems', list)];
  const { problems } = list;
  const exact = problems.map(async (problem) =>
    isHost ? withCauseOfSilence(problem, hosts) : problem,
  );
  return [...passedChecks(hosts, problems), ...(await Promise.all(exact)).map(findingOf)];
}

/** Returns a finding for each part of the cluster in which the list has no problem. */
function passedChecks(hosts: readonly HostView[], problems: readonly Problem[]): Finding[] {
  const audible = problems.filter(({ isMuted, isNote }) => !isMuted && !isNote);
  const hasNone = (test: (problem: Problem) => boolean): boolean => !audible.some(test);
  const areUp = hosts.every(({ state }) => state === 'up');
  const areHostsWell = areUp && hasNone(({ subjectKind }) => subjectKind === 'host');
  const ofHosts = passed('hosts', all(hosts.length, { one: 'is up', many: 'are up' }));
  const areNetworksWell = hasNone(({ network, code }) => !!network || code === 'program_failed');
  const arePathsWell = hosts.every(({ brokenPathsTo }) => brokenPathsTo === undefined);
  return [
    passed('registry', 'answers'),
    ...(hosts.length === 0 ? [failed('hosts', 'no_hosts', {})] : []),
    ...(hosts.length > 0 && areHostsWell ? [ofHosts] : []),
    ...(areNetworksWell ? [passed('networks', 'none has a problem')] : []),
    ...(arePathsWell ? [passed('overlay', 'no tested path between hosts is broken')] : []),
  ];
}
