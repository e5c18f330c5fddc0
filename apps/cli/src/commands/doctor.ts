// skein doctor: checks everything from the gateway to the overlay, and the agent and container engines of this machine. Exit code 5 if there is a problem.

import { existsSync } from 'node:fs';
import type { Alarm } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { all, colors } from '@skein/cli-output';
import { Api } from '../client/api';
import type { Session } from '../session';
import { demandRootAndSystemd } from '../setup/machine-checks';
import {
  checkAddress,
  checkAgent,
  checkManagers,
  isWorker,
  usualPlaces,
  type AgentPlaces,
} from './agent-checks';
import { checkEngines } from './engine-checks';
import { isProgrammingError, stateOfFault, type Finding } from './finding';
import { droppedText, hostFaultText } from './host';
import { sentence } from './host-matrix';
import { layoutFindings } from './layout-checks';
import {
  authorityFindings,
  backupFindings,
  managerFindings,
  rolloutFindings,
  unregisteredFindings,
} from './manager-checks';
import { natsFindings } from './nats-checks';
import { containerFindings, removedOptionFindings } from './project-checks';
import { storedRecoveryKey, withoutRecoveryKey } from './recovery-key';
import { reopenedFindings } from '../setup/confirm-restore';
import { spoofingRemedy } from '@skein/errors';
import { bigTcpFindings, mtuFindings, wireguardFindings } from './underlay-checks';
import { versionFindings } from './version-checks';

const marks = { ok: colors.green('✔'), warning: colors.yellow('!'), broken: colors.red('✘') };

export async function doctor(session: Session) {
  // Only root can read the files and sockets of a host.
  if (session.api.address.source === 'default' && existsSync('/etc/skein/host.json'))
    demandRootAndSystemd();
  // One attempt only, so that problems are reported instead of retried.
  const api = new Api(session.api.address, 1);
  const findings = await session.out.progress('checking', examineAll(api, usualPlaces));
  findings.unshift(...(await examined('address', checkAddress)));
  findings.push(...(await session.out.progress('checking', examined('engines', checkEngines))));
  const ok = findings.every(({ state }) => state !== 'broken');
  session.out.show({ ok, findings }, () =>
    findings
      .map(({ check, state, detail }) => `${marks[state]} ${colors.bold(check)}: ${detail}`)
      .join('\n'),
  );
  if (!ok) process.exitCode = 5;
}

export async function examineAll(api: Api, places: AgentPlaces): Promise<Finding[]> {
  const ofAgent = await examined('agent', () => checkAgent(places));
  const findings = [...authorityFindings(api.address.ca, Date.now()), ...(await gateway(api))];
  if (findings.some(({ state }) => state === 'broken')) {
    if (api.address.source !== 'default' || !isWorker(places)) return [...findings, ...ofAgent];
    const detail =
      'none is configured, so only this host is checked: to check the cluster, set SKEIN_URL and SKEIN_TOKEN';
    const ofManagers = async () =>
      (await checkManagers()) ?? [finding('gateway', 'warning', detail)];
    return [...(await examined('managers', ofManagers)), ...ofAgent];
  }
  for (const examine of [
    readiness,
    cluster,
    ipam,
    registry,
    hosts,
    backups,
    restore,
    networks,
    overlay,
  ]) {
    findings.push(...(await examine(api)));
  }
  return [...findings, ...ofAgent];
}

async function gateway(api: Api): Promise<Finding[]> {
  const { url, source } = api.address;
  return examined('gateway', async () => {
    await api.get('/healthz');
    return [finding('gateway', 'ok', `${url} answers (from ${source})`)];
  });
}

async function readiness(api: Api): Promise<Finding[]> {
  return examined('readiness', async () => {
    const { leaderId, revision } = await api.get('/readyz');
    const leader = leaderId === 'unknown' ? 'etcd has a leader' : `${leaderId} is the leader`;
    return [finding('readiness', 'ok', `NATS is connected, ${leader}, revision ${revision}`)];
  });
}

async function cluster(api: Api): Promise<Finding[]> {
  return examined('managers', async () => {
    const { members, alarms = [], store, natsVersion } = await api.get('/v1/cluster');
    const check = store === 'etcd' ? 'members of etcd' : 'managers';
    const raised = [
      ...alarms.map((alarm) => alarmFinding(alarm, store)),
      ...natsFindings(natsVersion, api.address),
    ];
    const ill = members.filter(({ healthy }) => !healthy).map(({ id }) => id);
    if (ill.length === 0) {
      return [
        finding(check, 'ok', all(members.length, { one: 'is healthy', many: 'are healthy' })),
        ...raised,
      ];
    }
    return [finding(check, 'warning', `not healthy: ${ill.join(', ')}`), ...raised];
  });
}

/** While an alarm is active, the store refuses writes of clients. */
export function alarmFinding({ alarm, replica }: Alarm, store?: 'etcd'): Finding {
  const detail =
    store === 'etcd'
      ? `etcd refuses writes: see ${alarm === 'nospace' ? 'its guide on maintenance: compact, defragment' : 'its guide on data corruption'}; then run skein cluster alarms clear ${alarm}`
      : alarmText(alarm, replica);
  return finding(`alarm ${alarm}`, 'broken', detail);
}

function alarmText(alarm: string, replica: string | undefined): string {
  const where = replica === undefined ? '' : ` --replica ${replica}`;
  const clear = `skein cluster alarms clear ${alarm}${where}`;
  switch (alarm) {
    case 'nospace':
      return `the store has reached its quota and refuses writes: raise the quota (skein cluster quota <size>), or delete keys and compact (skein kv compact <revision>); then run ${clear}`;
    case 'corrupt':
      return `the state of ${replica ?? 'a replica'} differs from the other replicas, the store refuses writes: remove it from the cluster and add it again with an empty data directory; then run ${clear}`;
    default:
      return `see skein cluster alarms; when the cause is fixed, run ${clear}`;
  }
}

/** Without it, no container gets an address. */
async function ipam(api: Api): Promise<Finding[]> {
  return examined('ipam', async () => {
    await api.get('/v1/exclusions', { limit: 1 });
    return [finding('ipam', 'ok', 'answers')];
  });
}

async function registry(api: Api): Promise<Finding[]> {
  return examined('registry', async () => {
    const { historyFault, unregistered = [] } = await api.get('/v1/hosts', { limit: 1 });
    return [
      historyFault === undefined
        ? finding('registry', 'ok', 'answers, and records history')
        : finding('registry', 'broken', `cannot record history: ${historyFault}`),
      ...unregisteredFindings(unregistered, Date.now()),
    ];
  });
}

async function hosts(api: Api): Promise<Finding[]> {
  return examined('hosts', async () => {
    const known = await api.list('/v1/hosts', 'hosts');
    if (known.length === 0) return [finding('hosts', 'warning', 'no host has registered')];
    const down = known.filter((each) => each.state !== 'up');
    const { managers, rollout } = await managersOf(api);
    return [
      finding('hosts', 'ok', upText(known.length - down.length, known.length)),
      ...down.map((each) =>
        finding(`host ${each.name}`, 'broken', `down: ${each.reason ?? 'no reason given'}`),
      ),
      ...known.flatMap(({ name, faults = [] }) =>
        faults.map((fault) => finding(`host ${name}`, stateOfFault(fault), hostFaultText(fault))),
      ),
      ...known.flatMap(({ name, udpBlockedFrom: from }) => {
        const detail = `gets no gossip over UDP from ${from?.join(', ')}: open the gossip port for UDP`;
        return from === undefined ? [] : [finding(`host ${name}`, 'warning', detail)];
      }),
      ...known
        .filter(({ isDraining }) => isDraining)
        .map(({ name }) =>
          finding(
            `host ${name}`,
            'warning',
            `is drained, so no container starts or restarts on it: skein host undrain ${name}`,
          ),
        ),
      ...versionFindings(known),
      ...managerFindings(managers, known),
      ...layoutFindings(managers, known),
      ...rolloutFindings(rollout),
      ...bigTcpFindings(known),
      // Dropped frames caused no harm, and their sender may no longer exist.
      ...known.flatMap(({ name, dropped }) => {
        const text = droppedText(dropped);
        const remedy = (dropped?.spoofed ?? 0) > 0 ? `; ${spoofingRemedy}` : '';
        return text === undefined
          ? []
          : [finding(`host ${name}`, 'ok', `dropped ${text}${remedy}`)];
      }),
    ];
  });
}

async function backups(api: Api): Promise<Finding[]> {
  const { managers } = await managersOf(api);
  if (managers.every(({ backupAt }) => backupAt === undefined)) return [];
  return examined('backups', async () => [
    ...backupFindings(managers, await api.get('/v1/cluster/backup-schedule'), Date.now()),
    ...((await storedRecoveryKey(api)) ? [] : [finding('backups', 'warning', withoutRecoveryKey)]),
  ]);
}

const restore = (api: Api): Promise<Finding[]> => examined('restore', () => reopenedFindings(api));

/** None with a release that keeps no list of them. */
const managersOf = (api: Api) =>
  api.get('/v1/managers').catch(() => ({ managers: [], rollout: undefined }));

function upText(up: number, of: number): string {
  if (up === of) return all(of, { one: 'is up', many: 'are up' });
  return `${up} of ${of} ${up === 1 ? 'is' : 'are'} up`;
}

/** A host must have programmed the newest endpoint of each of its networks. */
async function networks(api: Api): Promise<Finding[]> {
  return examined('networks', async () => {
    const everyHost = await api.list('/v1/hosts', 'hosts');
    const up = everyHost.filter((host) => host.state === 'up');
    const findings: Finding[] = [];
    const hints: Finding[] = [];
    const known = await api.list('/v1/networks', 'networks');
    for (const { id, name, hosts: taking } of known) {
      const endpoints = await api.list('/v1/networks/{network}/endpoints', 'endpoints', {
        network: id,
      });
      hints.push(...containerFindings(name, endpoints));
      const newest = Math.max(0, ...endpoints.map((endpoint) => endpoint.revision));
      const behind = up.filter((host) => taking.includes(host.id) && host.programmed < newest);
      for (const host of behind) {
        const detail = `has programmed revision ${host.programmed}, ${name} has ${newest}`;
        findings.push(finding(`host ${host.name}`, 'warning', `is behind: it ${detail}`));
      }
    }
    hints.push(...(await removedOptionFindings(api, known)));
    hints.push(...mtuFindings(known, everyHost), ...wireguardFindings(known, everyHost));
    // The check of the hosts has named these errors.
    const hasErrors = everyHost.some(({ faults = [] }) => faults.some(isProgrammingError));
    if (hasErrors || findings.length > 0) return [...findings, ...hints];
    const text = all(known.length, {
      one: 'is programmed on all of its hosts',
      many: 'are programmed on all of their hosts',
    });
    return [finding('networks', 'ok', text), ...hints];
  });
}

/** Agents test the paths to each other with full-size frames. */
async function overlay(api: Api): Promise<Finding[]> {
  return examined('overlay', async () => {
    const { pairs } = await api.get('/v1/reachability');
    const known = await api.list('/v1/hosts', 'hosts');
    const faulty = pairs.filter(({ state }) => state !== 'ok');
    if (pairs.length === 0) {
      const up = new Set(known.filter(({ state }) => state === 'up').map(({ id }) => id));
      const spanning = (await api.list('/v1/networks', 'networks')).some(
        (network) => network.hosts.filter((id) => up.has(id)).length > 1,
      );
      if (!spanning) return [finding('overlay', 'ok', 'no network spans hosts yet')];
      const detail =
        'no path between hosts has been tested yet: probes take some seconds, and need IPv6 in the kernel';
      return [finding('overlay', 'warning', detail)];
    }
    if (faulty.length === 0) return [finding('overlay', 'ok', waysText(pairs.length))];
    return faulty.map((pair) => finding('overlay', 'broken', sentence(pair, known)));
  });
}

function waysText(tried: number): string {
  return tried === 1
    ? 'the only tested path between hosts works'
    : `all ${tried} tested paths between hosts work`;
}

async function examined(check: string, examine: () => Promise<Finding[]>): Promise<Finding[]> {
  try {
    return await examine();
  } catch (thrown) {
    const { code, message } = SkeinError.from(thrown);
    return [finding(check, 'broken', `${message} (${code})`)];
  }
}

function finding(check: string, state: Finding['state'], detail: string): Finding {
  return { check, state, detail };
}
