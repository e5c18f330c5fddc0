// skein doctor: checks everything from the gateway to the overlay, and the agent and container engines of this machine. Exit code 5 if there is a problem.

// The checks run side by side, and causes.ts decides which findings follow from which.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Alarm, ClusterStatus, HostView } from '@skein/contracts';
import { SkeinError, spoofingRemedy } from '@skein/errors';
import { all } from '@skein/cli-output';
import {
  configFolder,
  descriptionName,
  readDescription,
  type HostDescription,
} from '@skein/install';
import { commandName, readText } from '@skein/machine';
import { withAddresses } from '@skein/share';
import { managerFile, type GatewayAddress } from '../client/address';
import { Api } from '../client/api';
import { contextRenewal, readContexts, type Context } from '../client/contexts';
import type { Session } from '../framework/session';
import { reopenedFindings } from './restore-checks';
import { demandRootAndSystemd } from '../machine/machine-checks';
import { checkAddress, checkAgent, isWorker, usualPlaces, type AgentPlaces } from './agent-checks';
import { causesOf, reportText } from './causes';
import { checkDevices } from './device-checks';
import { checkEngines } from './engine-checks';
import { finding, isProgrammingError, run, type Finding, type Problem } from './finding';
import { checkInputFilter } from './firewall-checks';
import { droppedText } from '../host/host';
import { sentence } from '../host/host-matrix';
import { layoutFindings } from './layout-checks';
import {
  authorityFindings,
  backupFindings,
  managerFindings,
  removedManagerFindings,
  rolloutFindings,
  unregisteredFindings,
} from './manager-checks';
import { mappedPortFindings } from './mapped-port-checks';
import { natsFindings } from './nats-checks';
import { closedPortFindings, downFindings, faultFindings } from './peer-checks';
import { subnetUsage } from '../client/subnet-usage';
import { poolFindings } from './pool-checks';
import {
  containerFindings,
  removedOptionFindings,
  returnedFindings,
  serviceFindings,
} from './project-checks';
import { probeGateways, probeManagers, quorumFindings } from './quorum-checks';
import { storedRecoveryKey, withoutRecoveryKey } from '../backup/recovery-key';
import { limitMs } from './time-limits';
import {
  bigTcpFindings,
  fastPathFindings,
  featureFindings,
  mtuFindings,
  stageFindings,
  wireguardFindings,
} from './underlay-checks';
import { checkServices } from './unit-checks';
import { versionFindings } from './version-checks';
import { hostOfUrl } from './probes';
import { wayOutWarnings } from '../output/ways-out';

export async function doctor({ api: { address }, out }: Session): Promise<void> {
  // With a context or SKEIN_URL, the cluster may be another one than that of this host.
  const isHost =
    ['default', managerFile].includes(address.source) &&
    existsSync(join(configFolder, descriptionName));
  // Only root can read the files and sockets of a host.
  if (isHost) demandRootAndSystemd();
  // One attempt only, so that problems are reported instead of retried.
  const api = new Api(address, 1, 'cli', limitMs);
  const checks = [
    examined('address', checkAddress),
    examined('host', () =>
      isHost ? examineHost(api, readDescription()!) : examineFromOutside(api),
    ),
    examined('engines', checkEngines),
  ];
  const findings = (await out.progress('checking', Promise.all(checks))).flat();
  const causes = causesOf(findings);
  const ok = findings.every(({ state }) => state !== 'broken');
  out.show({ ok, causes, findings }, () => reportText(findings, causes));
  if (!ok) process.exitCode = 5;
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
  const [managers, ...others] = await Promise.all([
    probing,
    examined('services', () => checkServices(host)),
    isManager ? examineCluster(api, host) : authorityFindings(ca, Date.now()),
    examined('agent', () => checkAgent(usualPlaces, host, manager)),
    examined('firewall', checkInputFilter),
  ]);
  const renewal = isManager
    ? undefined
    : (address: string) => `ssh root@${address} skein host token create | skein join`;
  const ofQuorum = quorumFindings(managers, { hostId, hasEtcd: store !== undefined, renewal });
  const answering = managers
    .filter(({ gateway, nats }) => !isManager && gateway !== 'untrusted' && nats?.state === 'open')
    .map(({ id }) =>
      finding(`manager ${id}`, 'ok', 'answers; run doctor there to check the whole cluster'),
    )
    .filter(({ check }) => ofQuorum.every((each) => each.check !== check));
  return [...ofQuorum, ...answering, ...others.flat()];
}

/** Runs the checks on an administrator's machine, or on a host that was set up by hand. */
async function examineFromOutside(api: Api): Promise<Finding[]> {
  const { address } = api;
  const context = contextOf(address);
  const [findings, managers] = await Promise.all([
    examineAll(api, usualPlaces),
    context ? probeGateways(address) : [],
  ]);
  // A cluster that answers knows its managers better than this machine does.
  if (!context || managers.some(({ gateway }) => gateway === 'ready')) return findings;
  return [
    ...quorumFindings(managers, { renewal: (at) => contextRenewal(context, at) }),
    ...findings,
  ];
}

function contextOf({ source }: GatewayAddress): Context | undefined {
  const { contexts = [] } = source.startsWith('context ') ? readContexts(process.env) : {};
  return contexts.find(({ name }) => source === `context ${name}`);
}

/** Runs all checks that need no description of this host. */
export async function examineAll(api: Api, places: AgentPlaces): Promise<Finding[]> {
  const [ofCluster, ofAgent] = await Promise.all([
    examineCluster(api),
    examined('agent', () => checkAgent(places)),
  ]);
  const isSilent = ofCluster.some(({ problem }) => problem === 'gateway_silent');
  if (!isSilent || api.address.source !== 'default') return [...ofCluster, ...ofAgent];
  if (!existsSync(places.settings) && !existsSync(places.gateway))
    return [noClusterFinding(), ...ofCluster];
  if (!isWorker(places)) return [...ofCluster, ...ofAgent];
  const detail =
    'none is configured, so only this host is checked: to check the cluster, set SKEIN_URL and SKEIN_TOKEN';
  return [finding('gateway', 'warning', detail), ...ofAgent];
}

function noClusterFinding(): Finding {
  const skein = commandName();
  const [detail, command] =
    skein === 'skein'
      ? [
          "this machine is in no cluster: join one with 'skein join TOKEN', use one with 'skein context add NAME', or create one",
          'skein init',
        ]
      : ['no local cluster is running', `${skein} up`];
  return { ...finding('cluster', 'broken', detail), problem: 'no_cluster', remedy: [run(command)] };
}

/** `host`: this machine, if it is a manager of that cluster. */
async function examineCluster(api: Api, host?: HostDescription): Promise<Finding[]> {
  const known = api.list('/v1/hosts', 'hosts');
  // Each check that needs the list reports its failure.
  known.catch(() => undefined);
  const [ofGateway, ...others] = await Promise.all([
    gateway(api),
    token(api),
    examined('readiness', () => readiness(api), 'not_ready'),
    examined('managers', () => cluster(api)),
    examined('ipam', () => ipam(api)),
    examined('registry', () => registry(api)),
    examined('hosts', () => hosts(api, known, host !== undefined)),
    backups(api),
    examined('restore', () => reopenedFindings(api)),
    examined('networks', () => networks(api, known)),
    pools(api),
    policies(api),
    checkDevices(api),
    examined('overlay', () => overlay(api, known, host?.ports.vxlan)),
  ]);
  const findings = [...authorityFindings(api.address.ca, Date.now()), ...ofGateway];
  return findings.some(({ state }) => state === 'broken')
    ? findings
    : [...findings, ...others.flat()];
}

async function gateway(api: Api): Promise<Finding[]> {
  const { url, source } = api.address;
  try {
    await api.get('/healthz');
    return [finding('gateway', 'ok', `${url} answers (from ${source})`)];
  } catch (thrown) {
    const { code, message, facts } = SkeinError.from(thrown);
    const reason = typeof facts['reason'] === 'string' ? `: ${facts['reason']}` : '';
    return [
      {
        ...finding('gateway', 'broken', `${message}${reason} (${code})`),
        problem: 'gateway_silent',
      },
    ];
  }
}

/** Reports only a refused token. The other checks report all other errors. */
async function token(api: Api): Promise<Finding[]> {
  const refusal = await api.get('/v1/tokens/self').then(
    () => undefined,
    (thrown: unknown) => SkeinError.from(thrown),
  );
  if (refusal?.code !== 'unauthenticated') return [];
  const { address } = api;
  const context = contextOf(address);
  const hint = context
    ? ''
    : `; ${String(refusal.facts['hint'] ?? "set SKEIN_TOKEN to a token from 'skein token create NAME --role ROLE'")}`;
  const manager = hostOfUrl(address.url);
  const remedy = context && [run(contextRenewal(context, manager))];
  const detail = `the gateway refuses it: ${refusal.message} (${refusal.code})${hint}`;
  return [{ ...finding('token', 'broken', detail), problem: 'token_refused', remedy }];
}

async function readiness(api: Api): Promise<Finding[]> {
  const { leaderId, revision } = await api.get('/readyz');
  const leader = leaderId === 'unknown' ? 'etcd has a leader' : `${leaderId} is the leader`;
  return [finding('readiness', 'ok', `NATS is connected, ${leader}, revision ${revision}`)];
}

async function cluster(api: Api): Promise<Finding[]> {
  const {
    members,
    alarms = [],
    store,
    natsVersion,
    bytes,
    quotaBytes,
  } = await api.get('/v1/cluster');
  const check = store === 'etcd' ? 'members of etcd' : 'managers';
  const raised = [
    ...alarms.map((alarm) => alarmFinding(alarm, { store, bytes, quotaBytes })),
    ...natsFindings(natsVersion, api.address),
  ];
  const ill = members.filter(({ healthy }) => !healthy).map(({ id }) => id);
  if (ill.length === 0) {
    return [
      finding(check, 'ok', all(members.length, { one: 'is healthy', many: 'are healthy' })),
      ...raised,
    ];
  }
  const unhealthy = ill.map((id): Finding => ({
    ...finding(check, 'warning', `not healthy: ${id}`),
    problem: 'member_unhealthy',
    hosts: [id],
    remedy: store === 'etcd' ? undefined : [run('skein doctor', id)],
  }));
  return [...unhealthy, ...raised];
}

const mebibyte = 2 ** 20;

/** While an alarm is active, the store refuses writes of clients. */
export function alarmFinding(
  { alarm, replica }: Alarm,
  { store, bytes = 0, quotaBytes = 0 }: Pick<ClusterStatus, 'store' | 'bytes' | 'quotaBytes'> = {},
): Finding {
  const check = `alarm ${alarm}`;
  if (store === 'etcd') {
    const detail = `etcd refuses writes: see ${alarm === 'nospace' ? 'its guide on maintenance: compact, defragment' : 'its guide on data corruption'}; then run skein cluster alarms clear ${alarm}`;
    return finding(check, 'broken', detail);
  }
  const clear = `skein cluster alarms clear ${alarm}${replica === undefined ? '' : ` --replica ${replica}`}`;
  const found = finding(check, 'broken', alarmText(alarm, replica, clear));
  if (alarm !== 'nospace') return found;
  const doubled = Math.ceil((2 * Math.max(bytes, quotaBytes)) / mebibyte);
  // Somebody may have removed the quota already.
  const raise = quotaBytes === 0 ? [] : [run(`skein cluster quota ${doubled}MiB`)];
  return { ...found, problem: 'store_full', remedy: [...raise, run(clear)] };
}

function alarmText(alarm: string, replica: string | undefined, clear: string): string {
  switch (alarm) {
    case 'nospace':
      return 'the store has reached its quota and refuses writes: raise the quota, or delete keys and compact the store; then clear the alarm';
    case 'corrupt':
      return `the state of ${replica ?? 'a replica'} differs from the other replicas, the store refuses writes: remove it from the cluster and add it again with an empty data directory; then run ${clear}`;
    default:
      return `see skein cluster alarms; when the cause is fixed, run ${clear}`;
  }
}

/** Without ipam, no container gets an address. */
async function ipam(api: Api): Promise<Finding[]> {
  await api.get('/v1/exclusions', { limit: 1 });
  return [finding('ipam', 'ok', 'answers')];
}

/** The other checks report a service that does not answer. */
async function pools(api: Api): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const { id, name } of await api.list('/v1/networks', 'networks').catch(() => [])) {
    const subnets = await subnetUsage(api, id);
    if (subnets.length === 0) break;
    findings.push(...poolFindings(name, subnets));
  }
  return findings;
}

/** The other checks report a service that does not answer. */
async function policies(api: Api): Promise<Finding[]> {
  const known = await api.list('/v1/networks', 'networks').catch(() => []);
  const checks = known
    .filter(({ policy, endpoints }) => policy === 'deny' && endpoints > 0)
    .map(async ({ name }) => {
      const warnings = await wayOutWarnings(api, name);
      return warnings.map((detail) => finding(`policy of ${name}`, 'warning', detail));
    });
  return (await Promise.all(checks)).flat();
}

async function registry(api: Api): Promise<Finding[]> {
  const { historyFault, unregistered = [] } = await api.get('/v1/hosts', { limit: 1 });
  return [
    historyFault === undefined
      ? finding('registry', 'ok', 'answers, and records history')
      : finding('registry', 'broken', `cannot record history: ${historyFault}`),
    ...unregisteredFindings(unregistered, Date.now()),
  ];
}

async function hosts(
  api: Api,
  listing: Promise<HostView[]>,
  mayProbe: boolean,
): Promise<Finding[]> {
  const probing = listing.then((listed) => downFindings(listed, mayProbe));
  const [known, down, { managers, rollout, removed }] = await Promise.all([
    listing,
    probing,
    managersOf(api),
  ]);
  if (known.length === 0) return [finding('hosts', 'warning', 'no host has registered')];
  return [
    finding('hosts', 'ok', upText(known.length - down.length, known.length)),
    ...down,
    ...known.flatMap(({ id, name, faults = [], isDraining: isDrained = false }) =>
      faultFindings(`host ${name}`, { id, faults, isDrained }),
    ),
    ...known.flatMap(({ name, silentMs }) => {
      if (silentMs === undefined) return [];
      const detail = `runs, but has not reached the managers for ${Math.round(silentMs / 1_000)} s, so it gets no changes: run 'skein doctor' there`;
      return finding(`host ${name}`, 'warning', detail);
    }),
    ...known.flatMap(({ name, gossip, udpBlockedFrom: from }) => {
      const detail = `gets no gossip over UDP from ${from?.join(', ')}: open the gossip port ${gossip.split(':').at(-1)}/udp`;
      return from === undefined ? [] : [finding(`host ${name}`, 'warning', detail)];
    }),
    ...versionFindings(known),
    ...managerFindings(managers, known),
    ...layoutFindings(managers, known),
    ...rolloutFindings(rollout),
    ...removedManagerFindings(removed),
    ...featureFindings(known),
    ...bigTcpFindings(known),
    // Dropped frames caused no harm, and their sender may no longer exist.
    ...known.flatMap(({ name, dropped }) => {
      const text = droppedText(dropped);
      const remedy = (dropped?.spoofed ?? 0) > 0 ? `; ${spoofingRemedy}` : '';
      return text === undefined ? [] : [finding(`host ${name}`, 'ok', `dropped ${text}${remedy}`)];
    }),
  ];
}

async function backups(api: Api): Promise<Finding[]> {
  const { managers } = await managersOf(api);
  if (managers.every(({ backupAt }) => backupAt === undefined)) return [];
  return examined('backups', async () => [
    ...backupFindings(managers, await api.get('/v1/cluster/backup-schedule'), Date.now()),
    ...((await storedRecoveryKey(api)) ? [] : [finding('backups', 'warning', withoutRecoveryKey)]),
  ]);
}

/** Returns no managers if the cluster runs a release that keeps no list of them. */
const managersOf = (api: Api) =>
  api.get('/v1/managers').catch(() => ({ managers: [], rollout: undefined, removed: [] }));

function upText(up: number, of: number): string {
  if (up === of) return all(of, { one: 'is up', many: 'are up' });
  return `${up} of ${of} ${up === 1 ? 'is' : 'are'} up`;
}

/** A host must have programmed the newest endpoint of each of its networks. */
async function networks(api: Api, listing: Promise<HostView[]>): Promise<Finding[]> {
  const everyHost = await listing;
  const up = everyHost.filter((host) => host.state === 'up');
  const findings: Finding[] = [];
  const hints: Finding[] = [];
  const known = await api.list('/v1/networks', 'networks');
  const upIds = new Set(up.map(({ id }) => id));
  for (const network of known) {
    const { id, name, hostsWithoutEndpoints = {} } = network;
    // The other hosts do not get each endpoint.
    const taking = network.hosts.filter((host) =>
      withAddresses.includes(hostsWithoutEndpoints[host] ?? 'endpoints'),
    );
    const endpoints = await api.list('/v1/networks/{network}/endpoints', 'endpoints', {
      network: id,
    });
    hints.push(...containerFindings(name, endpoints, upIds));
    hints.push(...mappedPortFindings(network, endpoints));
    hints.push(...returnedFindings(name, endpoints, up));
    hints.push(...(await serviceFindings(api, network, endpoints)));
    const newest = Math.max(0, ...endpoints.map((endpoint) => endpoint.revision));
    const behind = up.filter((host) => taking.includes(host.id) && host.programmed < newest);
    for (const host of behind) {
      const detail = `has programmed revision ${host.programmed}, ${name} has ${newest}`;
      const found = finding(`host ${host.name}`, 'warning', `is behind: it ${detail}`);
      findings.push({ ...found, problem: 'host_behind', hosts: [host.id] });
    }
  }
  hints.push(...(await removedOptionFindings(api, known)));
  hints.push(...mtuFindings(known, everyHost), ...wireguardFindings(known, everyHost));
  hints.push(...stageFindings(known, everyHost), ...fastPathFindings(known, everyHost));
  // The check of the hosts has named these errors.
  const hasErrors = everyHost.some(({ faults = [] }) => faults.some(isProgrammingError));
  if (hasErrors || findings.length > 0) return [...findings, ...hints];
  const text = all(known.length, {
    one: 'is programmed on all of its hosts',
    many: 'are programmed on all of their hosts',
  });
  return [finding('networks', 'ok', text), ...hints];
}

/** Agents test the paths to each other with full-size frames. */
async function overlay(
  api: Api,
  listing: Promise<HostView[]>,
  vxlanPort: number | undefined,
): Promise<Finding[]> {
  const [{ pairs }, known] = await Promise.all([api.get('/v1/reachability'), listing]);
  const up = new Set(known.filter(({ state }) => state === 'up').map(({ id }) => id));
  const faulty = pairs.filter(({ state }) => state !== 'ok');
  if (pairs.length === 0) {
    const spanning = (await api.list('/v1/networks', 'networks')).some(
      ({ hosts: ids, hostsWithoutEndpoints = {} }) =>
        ids.filter((id) => up.has(id) && !Object.hasOwn(hostsWithoutEndpoints, id)).length > 1,
    );
    if (!spanning) return [finding('overlay', 'ok', 'no network spans hosts yet')];
    const detail =
      'no path between hosts has been tested yet: probes take some seconds, and need IPv6 in the kernel';
    return [finding('overlay', 'warning', detail)];
  }
  if (faulty.length === 0) return [finding('overlay', 'ok', waysText(pairs.length))];
  return [
    ...closedPortFindings(
      pairs.filter(({ from, to }) => up.has(from) && up.has(to)),
      vxlanPort,
    ),
    ...faulty.map((pair): Finding => ({
      ...finding('overlay', 'broken', sentence(pair, known)),
      problem: 'path_broken',
      hosts: [pair.from, pair.to],
    })),
  ];
}

function waysText(tried: number): string {
  return tried === 1
    ? 'the only tested path between hosts works'
    : `all ${tried} tested paths between hosts work`;
}

async function examined(
  check: string,
  examine: () => Promise<Finding[]>,
  problem: Problem = 'request_failed',
): Promise<Finding[]> {
  try {
    return await examine();
  } catch (thrown) {
    const { code, message, facts } = SkeinError.from(thrown);
    // The gateway waits for a service for longer than `doctor` does.
    const text = facts['reason'] === 'ABORT_ERR' ? 'does not answer in time' : message;
    return [{ ...finding(check, 'broken', `${text} (${code})`), problem }];
  }
}
