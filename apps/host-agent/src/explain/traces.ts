// The traces that run on this host. Each follows one connection through the host's namespace, and
// through those of some networks and containers.

import { release } from 'node:os';
import { compareVersions, Mutex } from '@skein/basics';
import {
  attemptLimits,
  SkeinError,
  type beginTraceContract,
  type ParsedRequestOf,
  type TracedPlace,
} from '@skein/contracts';
import { canonicalAddress, vethName } from '@skein/dataplane';
import { sequenceOfTrace } from '@skein/kernel';
import {
  inspect,
  interfacesOf,
  linksOfSandbox,
  listenersOf,
  loadLibc,
  OpenNamespace,
  ownNamespace,
  PacketTrace,
  removeTraceTables,
  type SeenRequest,
  type TraceTarget,
} from '@skein/netlink';
import type { HostState } from '@skein/agent';
import { hasLegacyTables } from '../uplink/host-firewall';
import { findProgram, runProgram } from '../uplink/programs';
import { containerProcesses } from './container-processes';
import { ruleText } from './rule-text';

export interface TracesOptions extends Pick<
  HostState,
  'hostId' | 'netnsPrefix' | 'share' | 'logger'
> {
  readonly vxlanPort: number;
  /** Returns the path of a network's namespace. */
  readonly pathOf: (netns: string) => string;
}

type Request = ParsedRequestOf<typeof beginTraceContract>;

interface Place extends Pick<TraceTarget, 'vxlanPort' | 'devices'> {
  readonly identity: Pick<TracedPlace, 'namespace' | 'name' | 'id'>;
  readonly path: string;
}

interface Watched extends Pick<Place, 'identity'> {
  readonly namespace: OpenNamespace;
  readonly trace: PacketTrace;
}

export class Traces {
  readonly #running = new Map<number, { watched: Watched[]; timer: NodeJS.Timeout }>();
  /** It differs from the prefix of Skein's other tables, so the agent sees no drift. */
  readonly #tablePrefix: string;
  /** Changes of the kernel take turns, since each occupies one of Node's few background threads. */
  readonly #mutex = new Mutex();
  #canOwnTables: Promise<boolean> | undefined;
  #cleaned: Promise<void> | undefined;

  constructor(private readonly options: TracesOptions) {
    this.#tablePrefix = `trace-${options.netnsPrefix}`;
  }

  get isTracing(): boolean {
    return this.#running.size > 0;
  }

  begin(request: Request): Promise<void> {
    return this.#mutex.pass(async () => {
      const { trace: number } = request;
      await Promise.all([this.#close(number), this.cleanUp()]);
      const watched: Watched[] = [];
      const close = () => void this.#mutex.pass(() => this.#close(number));
      this.#running.set(number, { watched, timer: setTimeout(close, attemptLimits.traceMs) });
      try {
        for (const place of this.#places(request)) await this.#watch(number, place, watched);
      } catch (thrown) {
        await this.#close(number);
        throw new SkeinError('program_failed', `Failed to begin a trace: ${String(thrown)}`);
      }
    });
  }

  async end(number: number): Promise<TracedPlace[]> {
    const watched = await this.#mutex.pass(() => this.#take(number));
    if (watched === undefined)
      throw new SkeinError('unavailable', 'The agent has restarted during the trace');
    const reports = await Promise.allSettled(watched.map((place) => this.#report(place)));
    for (const { namespace } of watched) namespace.close();
    return reports.map((report) => {
      if (report.status === 'rejected') throw report.reason;
      return report.value;
    });
  }

  /**
   * Deletes the tables that a killed agent or a saved ruleset has left. Only the first call does
   * that, and it must know the share. Never rejects.
   */
  cleanUp(): Promise<void> {
    return (this.#cleaned ??= this.#removeLeftTables().catch((thrown: unknown) =>
      this.options.logger.failed('delete the tables of traces', { fault: String(thrown) }),
    ));
  }

  stop(): Promise<void> {
    return this.#mutex.pass(async () => {
      for (const number of this.#running.keys()) await this.#close(number);
    });
  }

  async #watch(number: number, { identity, path, ...matches }: Place, watched: Watched[]) {
    const [libc, isOwned] = await Promise.all([
      loadLibc(),
      (this.#canOwnTables ??= canOwnTables()),
    ]);
    const namespace = OpenNamespace.at(libc, path);
    if (namespace === undefined) return;
    // A container is listed once for each of its networks.
    if (watched.some((other) => other.namespace.inode === namespace.inode))
      return namespace.close();
    const target = { table: `${this.#tablePrefix}${number}`, sequence: sequenceOfTrace(number) };
    let trace: PacketTrace;
    try {
      trace = new PacketTrace(libc, namespace, { ...target, ...matches, isOwned });
    } catch (thrown) {
      namespace.close();
      throw thrown;
    }
    watched.push({ identity, namespace, trace });
    await trace.start();
  }

  async #removeLeftTables(): Promise<void> {
    const libc = await loadLibc();
    const { networks, endpoints } = this.options.share();
    const removeIn = (path: string) =>
      inspect(path, (namespace) => removeTraceTables(libc, namespace, this.#tablePrefix));
    // The host's tables are the first that a trace creates, and the last that it deletes.
    if ((await removeIn(ownNamespace)) !== true) return;
    const networkIds = networks.map(({ id }) => id);
    const endpointIds = endpoints.map(({ id }) => id);
    for (const { path } of this.#places({ networkIds, endpointIds })) await removeIn(path);
  }

  #places({ networkIds, endpointIds }: Omit<Request, 'trace'>): Place[] {
    const { hostId, vxlanPort, netnsPrefix, share, pathOf } = this.options;
    const local = share().endpoints.filter(({ host }) => host === hostId);
    const endpoints = endpointIds.flatMap((id) => local.find((other) => other.id === id) ?? []);
    const networks = share().networks.filter(({ id }) => networkIds.includes(id));
    return [
      { identity: { namespace: 'host', name: hostId }, path: ownNamespace, vxlanPort },
      ...networks.map(({ id, name, vni }): Place => ({
        identity: { namespace: 'network', name, id },
        path: pathOf(`${netnsPrefix}${vni}`),
        devices: endpoints.flatMap((own) => (own.networkId === id ? vethName(own.id) : [])),
      })),
      ...endpoints.flatMap(({ id, name, sandbox }): Place | [] =>
        sandbox ? { identity: { namespace: 'container', name, id }, path: sandbox.netns } : [],
      ),
    ];
  }

  /** Ends a trace in the kernel. The caller must close its namespaces. */
  async #take(number: number): Promise<Watched[] | undefined> {
    const { watched, timer } = this.#running.get(number) ?? {};
    this.#running.delete(number);
    clearTimeout(timer);
    for (const { trace } of watched?.toReversed() ?? []) await trace.close();
    return watched;
  }

  async #close(number: number): Promise<void> {
    for (const { namespace } of (await this.#take(number)) ?? []) namespace.close();
  }

  async #report({ identity, namespace, trace }: Watched): Promise<TracedPlace> {
    const { request, drop } = trace;
    const isHost = identity.namespace === 'host';
    const rule = drop && {
      ...drop,
      text: await ruleText(namespace, drop),
      isOfSkein: drop.table.startsWith(isHost ? this.options.netnsPrefix : 'skein-'),
    };
    const family = request?.address.includes(':') === true ? 'ip6' : 'ip';
    const hasLegacy = request !== undefined && namespace.inside(() => hasLegacyTables(family));
    const gap = hasLegacy ? `the rules of ${family}tables-legacy leave no trace` : trace.gap;
    return {
      ...identity,
      request,
      rule,
      gap,
      listeners: await listeners(namespace, request, isHost),
    };
  }
}

async function listeners(
  namespace: OpenNamespace,
  request: SeenRequest | undefined,
  isHost: boolean,
) {
  if (request === undefined || request.isInVxlan) return undefined;
  if (request.state === 'delivered') return listenersOf(namespace, request.port);
  return isHost && request.state === 'left' ? listenersOnBridge(namespace, request) : undefined;
}

/** Looks into another runtime's container, to which a bridge of the host has led the request. */
async function listenersOnBridge(host: OpenNamespace, { address, port, device }: SeenRequest) {
  for (const folder of containerProcesses().values()) {
    const path = `${folder}/ns/net`;
    const found = await inspect(path, async (sandbox) => {
      const links = linksOfSandbox(host, sandbox);
      if (!links.some((link) => link.port?.bridge === device)) return undefined;
      const own = (await interfacesOf(path))?.flatMap(({ addresses }) => addresses) ?? [];
      return own.map(canonicalAddress).includes(address) ? listenersOf(sandbox, port) : undefined;
    });
    if (found) return found;
  }
  return undefined;
}

/** nftables 0.9.8 would list a table with an owner in a form that it cannot load again. */
async function canOwnTables(): Promise<boolean> {
  const nft = findProgram('nft');
  const [line = ''] = nft === undefined ? [] : await runProgram(nft, ['--version']).catch(() => []);
  const versionIn = (text: string): string => /\d+\.\d+\.\d+/.exec(text)?.[0] ?? '0.0.0';
  const isNftOld = nft !== undefined && compareVersions(versionIn(line), '0.9.9') < 0;
  return !isNftOld && compareVersions(versionIn(release()), '5.12.0') >= 0;
}
