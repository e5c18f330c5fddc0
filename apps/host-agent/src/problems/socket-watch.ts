// Finds the containers that do not listen where their clients arrive, and those that get no answer
// from a server. It reads their sockets and their kernel's counters, a few containers at a time.

import { append, type Time } from '@skein/basics';
import type { Share } from '@skein/contracts';
import { address as ipAddress, cidr, contains, withoutPrefix } from '@skein/ip';
import { tcpStateOf, type TcpState } from '@skein/netlink';
import { report, type Report, type ReportId } from '@skein/problems';
import { givenNames } from '@skein/share';
import type { OwnContainer } from './own-containers';

interface Seen {
  readonly state: TcpState;
  readonly readAtMs: number;
  /** The last look that found other sockets or counters than the one before. */
  readonly changedAtMs: number;
  /** Since when it has these listening sockets. */
  readonly sinceMs: number;
  /** The last two looks since then that found new refusals. */
  readonly refusedAtMs: readonly number[];
  /** The last two looks at which it had refused all of its own new connections. */
  readonly refusedItselfAtMs: readonly number[];
  /** By server: the first and the last look that found it awaited. */
  readonly waits: ReadonlyMap<string, Wait>;
}

interface Wait {
  readonly server: TcpState['awaited'][number];
  readonly firstMs: number;
  readonly lastMs: number;
}

/** One takes about half a millisecond. */
const readsPerLook = 20;
/** Of these, for containers that have had no new connection or socket for `longStartMs`. */
const idleReadsPerLook = 5;
/** Most programs listen within this time of their start. */
const longStartMs = 120_000;
/** A program that has just started gets this long before even a fresh list names it. */
const shortStartMs = 4_000;
/** A client that still needs the server has tried again within this time. */
const recentMs = 60_000;
/** A client that retries is found waiting again within this time. */
const waitLastsMs = 35_000;
const maxNamed = 5;

const socketText = ({ address, port }: Wait['server']): string =>
  address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;

const isLoopback = (address: string): boolean => address.startsWith('127.') || address === '::1';

export class SocketWatch {
  /** By sandbox. */
  #seen = new Map<string, Seen>();

  constructor(
    private readonly time: Pick<Time, 'monotonicMs'>,
    private readonly read = tcpStateOf,
  ) {}

  async problems(containers: readonly OwnContainer[], share: Share): Promise<Report[]> {
    await this.#readSome(new Set(containers.map(({ netns }) => netns)));
    const targets = targetPortsIn(share, containers);
    const problems = containers.flatMap((container) => {
      const { netns, endpoint } = container;
      const seen = this.#seen.get(netns);
      if (seen === undefined) return [];
      // A health check says better whether such a container serves.
      const isChecked = endpoint.unready !== undefined;
      return [
        ...(isChecked ? [] : listenerProblems(container, seen, targets.get(endpoint.id) ?? [])),
        isChecked ? undefined : localhostProblem(container, seen),
        waitProblem(container, seen, share),
      ].filter((problem) => problem !== undefined);
    });
    // A container in several networks has the same sockets in each.
    return [...new Map(problems.map((problem) => [problem.detail, problem])).values()];
  }

  async #readSome(sandboxes: ReadonlySet<string>): Promise<void> {
    this.#seen = new Map([...this.#seen].filter(([netns]) => sandboxes.has(netns)));
    const readAtOf = (netns: string): number => this.#seen.get(netns)?.readAtMs ?? 0;
    const oldestFirst = [...sandboxes].sort((a, b) => readAtOf(a) - readAtOf(b));
    const isIdle = (netns: string): boolean =>
      readAtOf(netns) - (this.#seen.get(netns)?.changedAtMs ?? 0) >= longStartMs;
    const skipped = new Set(oldestFirst.filter(isIdle).slice(idleReadsPerLook));
    const due = oldestFirst.filter((netns) => !skipped.has(netns));
    for (const netns of due.slice(0, readsPerLook)) {
      const before = this.#seen.get(netns);
      const state = await this.read(netns, before?.state);
      if (state === null) this.#seen.delete(netns);
      else this.#seen.set(netns, nextSeen(before, state, this.time.monotonicMs()));
    }
  }
}

/** Each published port has a subject of its own, and so has a dead server. A mute hides no other. */
function listenerProblems(
  { endpoint, place, subject }: OwnContainer,
  { state: { listeners }, sinceMs, readAtMs, refusedAtMs }: Seen,
  targets: readonly number[],
): Report[] {
  const ageMs = readAtMs - sinceMs;
  if (ageMs < shortStartMs) return [];
  const own = ['0.0.0.0', '::', ...endpoint.addresses.map(withoutPrefix)];
  const open = listeners.filter(({ address }) => own.includes(address));
  const hasIpv6 = endpoint.addresses.some((address) => address.includes(':'));
  const ports = open.filter(({ isIpv6Only }) => hasIpv6 || !isIpv6Only).map(({ port }) => port);
  const sockets = listeners.slice(0, maxNamed).map(socketText).join(', ');
  const hasStarted = listeners.length > 0 || ageMs >= longStartMs;
  const at = (port: number | 'all') => ({ ...subject, name: `${subject.name}:${port}` });
  const ofTargets = [...new Set(targets)]
    .filter((port) => !ports.includes(port))
    .map((port) => {
      const finding = `A published port leads to port ${port} of ${place}, which listens`;
      return report(listenerCase(listeners, port), { finding, sockets }, at(port), hasStarted);
    });
  const refusals = refusedAtMs.filter((atMs) => readAtMs - atMs < recentMs).length;
  if (ofTargets.length > 0 || refusals === 0) return ofTargets;
  const values = { finding: `${place} refuses connections. It listens`, sockets };
  const about = ports.length === 0 ? at('all') : subject;
  return [report(listenerCase(listeners, undefined), values, about, hasStarted && refusals > 1)];
}

function listenerCase(
  listeners: TcpState['listeners'],
  missing: number | undefined,
): ReportId<'not_listening'> {
  if (listeners.length === 0) return 'not_listening.nowhere';
  const isLocal = ({ address, port, isIpv6Only }: TcpState['listeners'][number]): boolean =>
    isIpv6Only ? port === missing : isLoopback(address) && port === (missing ?? port);
  if (listeners.some(isLocal)) return 'not_listening.loopback';
  return missing === undefined ? 'not_listening.otherPort' : 'not_listening.unpublished';
}

function localhostProblem(
  { place, subject }: OwnContainer,
  { refusedItselfAtMs, readAtMs, sinceMs }: Seen,
): Report | undefined {
  if (refusedItselfAtMs.filter((atMs) => readAtMs - atMs < waitLastsMs).length < 2)
    return undefined;
  // A start script may wait for its own server.
  const isCertain = readAtMs - sinceMs >= longStartMs;
  return report('calls_localhost', { place }, subject, isCertain);
}

/** Names the server that it has awaited longest. A crawler always waits for some, but not twice. */
function waitProblem(
  { place, subject }: OwnContainer,
  { waits }: Seen,
  { networks, endpoints, services = [] }: Share,
): Report | undefined {
  const spanOf = ({ firstMs, lastMs }: Wait): number => lastMs - firstMs;
  const [wait] = [...waits.values()].sort((a, b) => spanOf(b) - spanOf(a));
  if (wait === undefined) return undefined;
  const { address } = wait.server;
  const server = socketText(wait.server);
  const isCertain = spanOf(wait) > 0;
  const unanswered = (which: string): Report =>
    report('connection_unanswered', { place, server, which }, subject, isCertain);
  const holder = endpoints.find(({ addresses }) => addresses.map(withoutPrefix).includes(address));
  if (holder?.isKept)
    return report('address_unused.stopped', { place, server }, subject, isCertain);
  if (holder) return unanswered(`, which is ${givenNames(holder).name} on ${holder.host}`);
  const service = services.find(({ addresses }) => addresses.includes(address));
  if (service) return unanswered(`, which is the service ${service.name}`);
  for (const { name: network, subnets } of networks) {
    const subnet = subnets.find((own) => contains(cidr(own.cidr), ipAddress(address)));
    if (subnet?.gateway === address) return unanswered(`, the gateway of network ${network}`);
    if (subnet === undefined) continue;
    const values = { place, server, subnet: subnet.cidr, network };
    return report('address_unused.free', values, subject, isCertain);
  }
  return unanswered('');
}

/** A client that tries ::1 and then 127.0.0.1 has a failure too, but also a success. */
function hasRefusedItself({ attempts: before }: TcpState, { attempts: now }: TcpState): boolean {
  const failed = now.failed - before.failed;
  return failed > 0 && now.begun - before.begun <= failed && now.resets - before.resets >= failed;
}

function nextSeen(before: Seen | undefined, state: TcpState, nowMs: number): Seen {
  const waits = new Map(
    [...(before?.waits ?? [])].filter(([, wait]) => nowMs - wait.lastMs < waitLastsMs),
  );
  for (const server of state.awaited.slice(0, maxNamed)) {
    const firstMs = waits.get(socketText(server))?.firstMs ?? nowMs;
    waits.set(socketText(server), { server, firstMs, lastMs: nowMs });
  }
  const isSame = JSON.stringify(before?.state.listeners) === JSON.stringify(state.listeners);
  if (before === undefined || !isSame)
    return {
      state,
      readAtMs: nowMs,
      changedAtMs: nowMs,
      sinceMs: nowMs,
      refusedAtMs: [],
      refusedItselfAtMs: [],
      waits,
    };
  const { refused, opened } = before.state;
  // A program with connections also resets their late segments, so its count says nothing.
  const isShut =
    state.listeners.length > 0 && state.listeners.every((one) => isLoopback(one.address));
  const isIdle = state.opened === opened;
  const earlier = isShut || isIdle ? before.refusedAtMs : [];
  const hasRefused = state.refused > refused && (isShut || isIdle);
  const refusedAtMs = hasRefused ? [...earlier, nowMs].slice(-2) : earlier;
  const refusedItselfAtMs = hasRefusedItself(before.state, state)
    ? [...before.refusedItselfAtMs, nowMs].slice(-2)
    : before.refusedItselfAtMs;
  const hasChanged = JSON.stringify(before.state) !== JSON.stringify(state);
  const times = { readAtMs: nowMs, changedAtMs: hasChanged ? nowMs : before.changedAtMs };
  return { ...before, state, ...times, refusedAtMs, refusedItselfAtMs, waits };
}

/** Returns the TCP ports to which published and mapped ports lead, by the id of the endpoint. */
function targetPortsIn({ services = [] }: Share, containers: readonly OwnContainer[]) {
  const leading = [
    ...services.flatMap(({ ports = [], backends }) =>
      ports.length === 0
        ? []
        : backends.flatMap(({ endpointId, state }) =>
            state === 'serving' ? { endpointId, ports } : [],
          ),
    ),
    ...containers.map(({ endpoint }) => ({
      endpointId: endpoint.id,
      ports: endpoint.hostPorts ?? [],
    })),
  ];
  const targets = new Map<string, number[]>();
  for (const { endpointId, ports } of leading) {
    // A program opens the ports of a range only when it needs them.
    for (const { protocol, count, targetPort } of ports)
      if (protocol === 'tcp' && count === undefined) append(targets, endpointId, targetPort);
  }
  return targets;
}
