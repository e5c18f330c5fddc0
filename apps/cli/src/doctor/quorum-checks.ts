// The part of `skein doctor` that asks each manager by itself, so that it can name the missing ones while the cluster cannot answer.

import { SkeinError } from '@skein/errors';
import { quorumAmong } from '@skein/gateway-client';
import { hostAndPort, isRemoteWorker, readSetup, relayAccessOf } from '@skein/install';
import type { HostDescription, Manager } from '@skein/install';
import { ManagerPorts, openRelay } from '@skein/tcp-relay';
import type { GatewayAddress } from '../client/address';
import type { Api } from '../client/api';
import { movedManagersHint } from '../machine/choices';
import { failed, type Finding } from './finding';
import { answersPing, hostOfUrl, probeGateway, probePort } from './probes';
import type { GatewayState, PortState } from './probes';
import { shortLimitMs } from './time-limits';
import { listed } from '../output/texts';

export interface ProbedManager {
  /** A context knows only addresses. */
  readonly id: string;
  readonly address: string;
  readonly gateway: GatewayState;
  /** Absent on a machine outside the cluster, which need not reach it. */
  readonly nats?: { readonly port: number; readonly state: PortState };
  /** Its machine answers on another port, or a ping. The number is that of its gateway. */
  readonly runsBehind?: number | undefined;
  /** Its copy of the store does not answer. */
  readonly isStoreSilent?: boolean;
  /** Its copy of the store has answered through NATS. */
  readonly isSeenByOthers?: boolean;
}

/** A machine that runs refuses connections there, unless its firewall drops them. */
const unusedPort = 9;

const silentCodes: readonly string[] = ['unavailable', 'deadline_exceeded', 'member_not_found'];

/** `api`: the gateway of this host, if it is a manager. */
export async function probeManagers(
  host: HostDescription,
  ca: string,
  api: Api | undefined,
): Promise<ProbedManager[]> {
  const { managers, ports, hostId, store } = host;
  const askCopy = async (replica: string): Promise<'answers' | 'silent' | undefined> => {
    if (store !== undefined || api === undefined) return undefined;
    try {
      await api.get('/v1/cluster/replicas/{replica}', { replica });
      return 'answers';
    } catch (thrown) {
      return silentCodes.includes(SkeinError.from(thrown).code) ? 'silent' : undefined;
    }
  };
  const probed = await Promise.all(
    managers.map(async (manager): Promise<ProbedManager> => {
      const { id } = manager;
      const address = id === hostId ? host.address : manager.address;
      const relayed = isRemoteWorker(host) ? await probeRelay(manager, ca) : undefined;
      if (relayed !== undefined)
        return { id, address, gateway: relayed, nats: { port: ports.nats, state: 'open' } };
      const [gateway, state, copy] = await Promise.all([
        probeGateway(`https://${hostAndPort(address, ports.gateway)}`, ca),
        probePort({ address, port: ports.nats, greets: true }),
        askCopy(id),
      ]);
      const isRunning = state === 'unreachable' && (await answersElsewhere(address, ports.gossip));
      const runsBehind = isRunning ? ports.gateway : undefined;
      const nats = { port: ports.nats, state };
      const isStoreSilent = copy === 'silent';
      const isSeenByOthers = copy === 'answers';
      return { id, address, gateway, nats, isStoreSilent, isSeenByOthers, runsBehind };
    }),
  );
  // If not even this host's own copy answers, the silence of the others says nothing about them.
  const isBlind = probed.some(({ id, isStoreSilent }) => id === hostId && isStoreSilent);
  return probed.map((each) => ({ ...each, isStoreSilent: each.isStoreSilent && !isBlind }));
}

/** Returns the state of a manager's gateway, if its relay over TCP leads this host to its NATS. */
async function probeRelay(manager: Manager, ca: string): Promise<GatewayState | undefined> {
  const access = relayAccessOf(readSetup()!);
  const nats = await openRelay(manager, 'nats', access, AbortSignal.timeout(shortLimitMs)).catch(
    () => undefined,
  );
  if (nats === undefined) return undefined;
  nats.stream.destroy();
  return probeGateway(`https://${await new ManagerPorts('gateway', access).placeOf(manager)}`, ca);
}

async function answersElsewhere(address: string, gossipPort: number): Promise<boolean> {
  const answersAt = async (port: number) => (await probePort({ address, port })) !== 'unreachable';
  const answers = [answersAt(gossipPort), answersAt(unusedPort), answersPing(address)];
  return (await Promise.all(answers)).includes(true);
}

export function probeGateways({ url, urls = [url], ca }: GatewayAddress): Promise<ProbedManager[]> {
  return Promise.all(
    urls.map(async (each) => {
      const address = hostOfUrl(each);
      return { id: address, address, gateway: await probeGateway(each, ca) };
    }),
  );
}

/** Names the silent managers if too few answer, as a gateway sees them. */
export async function silentReplicaFindings(api: Api): Promise<Finding[]> {
  // The other checks report a gateway that does not answer.
  const { replicas = [] } = (await api.get('/v1/cluster/replicas').catch(() => undefined)) ?? {};
  const { silent, count, needed, isLost } = quorumAmong(replicas);
  if (!isLost) return [];
  const values = {
    missing: listed(silent),
    verb: silent.length === 1 ? 'does' : 'do',
    needed,
    count,
  };
  return [failed('managers', 'quorum_lost.few', values, { hosts: silent })];
}

export interface Viewpoint {
  /** The host on which `doctor` runs. The checks of its units tell more about it than a probe. */
  readonly hostId?: string;
  readonly hasEtcd?: boolean;
  /** The command that takes the cluster's new certificate from the manager at this address. Absent on a manager. */
  readonly renewal?: ((address: string) => string) | undefined;
}

/** Pure. */
export function quorumFindings(
  managers: readonly ProbedManager[],
  { hostId, hasEtcd = false, renewal }: Viewpoint,
): Finding[] {
  const others = managers.filter(({ id }) => id !== hostId);
  const findings = others.flatMap((each) => troubleOf(each) ?? []);
  if (managers.some(({ gateway }) => gateway === 'ready')) return findings;
  const stranger = others.find(({ gateway }) => gateway === 'untrusted');
  if (stranger !== undefined && renewal !== undefined) {
    const values = { manager: stranger.id, renewal: renewal(stranger.address) };
    return [failed('certificate', 'certificate_unknown', values), ...findings];
  }
  const missing = others.filter(isMissing).map(({ id }) => id);
  const left = managers.length - missing.length;
  const needed = hasEtcd ? 1 : Math.floor(managers.length / 2) + 1;
  if (left >= needed) return findings;
  const verb = missing.length === 1 ? 'does' : 'do';
  const hint = hostId === undefined ? '' : `; ${movedManagersHint}`;
  const values = { missing: listed(missing), verb, needed, count: managers.length, hint };
  const id = left > 0 ? 'quorum_lost.few' : 'quorum_lost.none';
  const remedy = findings
    .filter(({ hosts = [] }) => missing.includes(hosts[0] ?? ''))
    .flatMap((each) => each.remedy ?? []);
  return [{ ...failed('managers', id, values, { hosts: missing }), remedy }, ...findings];
}

function isMissing({ gateway, nats, isStoreSilent = false }: ProbedManager): boolean {
  if (nats === undefined) return ['refused', 'silent', 'unreachable'].includes(gateway);
  return nats.state !== 'open' || isStoreSilent;
}

function troubleOf(manager: ProbedManager): Finding | undefined {
  const { id, address, gateway, nats, isStoreSilent, runsBehind, isSeenByOthers } = manager;
  const check = `manager ${id}`;
  const about = { hosts: [id] };
  const states = [gateway, nats?.state];
  const isClosed = gateway === 'unreachable';
  if (isClosed && (nats?.state ?? gateway) === 'unreachable' && runsBehind === undefined)
    return failed(check, isSeenByOthers ? 'host_off.cut' : 'host_off.manager', { address }, about);
  if (nats?.state === 'unreachable') {
    const ports = [nats.port, ...(isClosed ? [runsBehind] : [])].map((port) => `${port}/tcp`);
    const values = { dropped: ports.join(' and '), address };
    return failed(check, 'nats_port_closed', values, about);
  }
  if (states.includes('refused')) {
    const part = nats?.state === 'refused' ? 'Skein' : 'its gateway';
    return failed(check, 'host_stopped.manager', { part }, about);
  }
  if (!states.includes('silent') && isStoreSilent !== true) return undefined;
  const part =
    nats?.state === 'silent'
      ? 'NATS server'
      : gateway === 'silent'
        ? 'gateway'
        : 'copy of the store';
  return failed(check, 'host_silent', { part }, about);
}
