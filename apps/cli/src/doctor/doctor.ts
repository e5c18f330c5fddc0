// skein doctor: prints the cluster's list of problems. By itself, it checks only what a broken
// cluster cannot tell: this machine, and the way to the managers. Exit code 5 if something is
// broken, or could not be checked.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { colors, counted } from '@skein/cli-output';
import {
  configFolder,
  ignoredSettings,
  readDescription,
  type HostDescription,
} from '@skein/install';
import { commandName, readText } from '@skein/machine';
import { reportedProblem } from '@skein/problems';
import { isSetUp, managerFile } from '../client/address';
import { Api } from '../client/api';
import { contextRenewal } from '../client/contexts';
import type { Session } from '../framework/session';
import { demandRootAndSystemd } from '../machine/machine-checks';
import { checkAddress, checkAgent, isWorker, usualPlaces, type AgentPlaces } from './agent-checks';
import { authorityFindings } from './authority-checks';
import { unlessHeldUp } from './busy-machine';
import { causeLines, causesOf, lineOf, passedLines } from './causes';
import { contextOf, examineCluster, examined } from './cluster-checks';
import { checkEngines } from './engine-checks';
import { failed, findingOf, passed, type Finding } from './finding';
import { clusterNotes, firewallNotes } from './notes';
import {
  probeGateways,
  probeManagers,
  quorumFindings,
  silentReplicaFindings,
} from './quorum-checks';
import { limitMs } from './time-limits';
import { checkPackage, checkServices } from './unit-checks';

export async function doctor({ api: { address }, out }: Session, options: { all?: boolean }) {
  // With a context or SKEIN_URL, the cluster may be another one than that of this host.
  const isHost = ['default', managerFile].includes(address.source) && isSetUp();
  // Only root can read the files and sockets of a host.
  if (isHost) demandRootAndSystemd();
  const host = isHost ? readDescription() : undefined;
  // One attempt only, so that problems are reported instead of retried.
  const api = new Api(address, 1, 'cli', limitMs);
  const checks = unlessHeldUp(async () =>
    withoutRepeats(
      await Promise.all([
        examined('address', checkAddress),
        examined('host', () => (host ? examineHost(api, host) : examineFromOutside(api))),
        examined('package', async () => (host ? checkPackage(host) : [])),
        examined('engines', checkEngines),
        examined('settings', async () => checkSettings()),
      ]),
    ),
  );
  const noting = Promise.all([
    options.all && host?.role !== 'worker' ? clusterNotes(api) : [],
    options.all && host ? firewallNotes() : [],
  ]);
  const found = await out.progress('checking', checks);
  const notes = [
    ...found
      .filter(({ isNote }) => isNote)
      .map(({ check, detail, problem }) => ({ check, detail, problem })),
    ...(await noting).flat(),
  ];
  const findings = found.filter(({ isMuted, isNote }) => !isMuted && !isNote);
  const muted = found.filter(({ isMuted, isNote }) => isMuted && !isNote);
  const causes = causesOf(findings);
  const ok = findings.every(({ state }) => state === 'ok' || state === 'warning');
  const inFull = [
    ...findings.filter(({ state }) => state === 'ok').map(lineOf),
    ...muted.map(({ check, detail }) => colors.dim(`- ${check} (muted): ${detail}`)),
    ...notes.map(({ check, detail }) => colors.dim(`- ${check}: ${detail}`)),
  ];
  const ofMuted = colors.dim(`- ${counted(muted.length, 'muted problem')}: see skein doctor --all`);
  const inShort = [...passedLines(findings), ...(muted.length > 0 ? [ofMuted] : [])];
  out.show({ ok, causes, findings, muted, ...(options.all && { notes }) }, () => [
    ...causes.flatMap(causeLines),
    ...(options.all ? inFull : inShort),
  ]);
  if (!ok) process.exitCode = 5;
}

function checkSettings(): Finding[] {
  return ignoredSettings().map((reported) => {
    const { detail, state, problem } = findingOf(reportedProblem({ id: '' }, reported));
    return { check: 'settings', state, detail, problem };
  });
}

/** The agent reports some of this machine's findings too. Its report wins, since it can be muted. */
function withoutRepeats(ofChecks: readonly Finding[][]): Finding[] {
  const findings = ofChecks.flat();
  const reported = new Set(findings.flatMap(({ subject, detail }) => (subject ? detail : [])));
  return findings.filter(({ subject, detail }) => subject !== undefined || !reported.has(detail));
}

async function examineHost(api: Api, host: HostDescription): Promise<Finding[]> {
  const { hostId, role, store } = host;
  const isManager = role === 'manager';
  const ca = readText(join(configFolder, 'ca.pem'));
  const probing = probeManagers(host, ca, isManager ? api : undefined);
  const manager = probing.then((managers) =>
    isManager
      ? undefined
      : (managers.find(({ gateway }) => gateway === 'ready') ?? managers[0])?.id,
  );
  const [managers, ofServices, ofCluster, ofAgent] = await Promise.all([
    probing,
    examined('services', () => checkServices(host)),
    isManager ? examineCluster(api, true) : authorityFindings(ca, Date.now()),
    examined('agent', () => checkAgent(usualPlaces, host, manager)),
  ]);
  const renewal = isManager
    ? undefined
    : (address: string) => `ssh root@${address} skein host token create | skein join`;
  const ofQuorum = quorumFindings(managers, { hostId, hasEtcd: store !== undefined, renewal });
  const answering = managers
    .filter(({ gateway, nats }) => !isManager && gateway !== 'untrusted' && nats?.state === 'open')
    .map(({ id }) =>
      passed(`manager ${id}`, 'answers; run doctor there to check the whole cluster'),
    )
    .filter(({ check }) => ofQuorum.every((found) => found.check !== check));
  return [...ofQuorum, ...answering, ...ofServices, ...withAgent(ofCluster, ofAgent)];
}

/** What the agent has reported is in the cluster's list, with its mutes, if that has come. */
function withAgent(ofCluster: readonly Finding[], ofAgent: readonly Finding[]): Finding[] {
  const hasList = ofCluster.some(({ check, state }) => check === 'registry' && state === 'ok');
  const isUp = ofAgent.every(({ problem }) => problem !== 'agent_cut_off');
  const isOwn = ({ subject }: Finding): boolean => !hasList || !isUp || subject === undefined;
  return [...ofCluster, ...ofAgent.filter(isOwn)];
}

/** Runs the checks on an administrator's machine, or on a host that was set up by hand. */
async function examineFromOutside(api: Api): Promise<Finding[]> {
  const { address } = api;
  const context = contextOf(address);
  const [findings, managers, ofReplicas] = await Promise.all([
    examineAll(api, usualPlaces),
    context ? probeGateways(address) : [],
    silentReplicaFindings(api),
  ]);
  if (ofReplicas.length > 0) return [...ofReplicas, ...findings];
  // A cluster that answers knows its managers better than this machine does.
  if (!context || managers.some(({ gateway }) => gateway === 'ready')) return findings;
  const renewal = (address: string): string => contextRenewal(context, address);
  return [...quorumFindings(managers, { renewal }), ...findings];
}

/** Runs all checks that need no description of this host. */
export async function examineAll(api: Api, places: AgentPlaces): Promise<Finding[]> {
  const [ofCluster, ofAgent] = await Promise.all([
    examineCluster(api),
    examined('agent', () => checkAgent(places)),
  ]);
  const isSilent = ofCluster.some(({ problem }) => problem === 'gateway_silent');
  if (!isSilent || api.address.source !== 'default') return withAgent(ofCluster, ofAgent);
  if (!existsSync(places.settings) && !existsSync(places.gateway)) {
    const skein = commandName();
    const id = skein === 'skein' ? 'no_cluster.installed' : 'no_cluster.local';
    return [failed('cluster', id, { skein }), ...ofCluster];
  }
  if (!isWorker(places)) return [...ofCluster, ...ofAgent];
  return [failed('gateway', 'list_missing', {}), ...ofAgent];
}
