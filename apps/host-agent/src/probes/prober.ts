// Measures the paths in the overlay: regularly sends probes to each live host with which this host shares a network,
// both as large as the overlay allows and small ones. It only measures, also for card-trials.ts.
// A path that works is probed only now and then while this host sends nothing else in its network. Its sockets also carry the
// statements of hosts without a manager.

import {
  hasTestName,
  type PathFacts,
  type Reachability,
  type Share,
  type ShareNetwork,
  type TriedWay,
} from '@skein/contracts';
import type { Logger } from '@skein/messaging';
import { every, type Time } from '@skein/basics';
import { mayUseCard, probeOf } from '@skein/dataplane';
import { fullSizeOf } from '@skein/share';
import type { HostShare } from '@skein/agent';
import { CardTrials, type CardTrialsOptions } from './card-trials';
import {
  decodeProbe,
  encodeProbe,
  headersBytes,
  sequenceBits,
  smallestFrameBytes,
  trialFlags,
} from './probe-frame';
import { NarrowPaths, type NarrowPathsOptions, type ProbeRoute } from './narrow-paths';

export interface ProbeSocket {
  /** Frames that can't be sent are lost. */
  send(frame: Uint8Array, address: string): void;
  /** Whether the network has sent other frames than these to other hosts since the last call. */
  wasUsed(): boolean;
  close(): void;
}

/** Opens a socket on a probe's address in a network's namespace. `gone`: the socket can't be used any more. */
export type OpenProbeSocket = (
  place: { readonly netns: string; readonly address: string },
  on: { readonly frame: (frame: Uint8Array, from: string) => void; readonly gone: () => void },
) => Promise<ProbeSocket>;

export interface ProberOptions extends NarrowPathsOptions, CardTrialsOptions {
  readonly self: string;
  readonly netnsPrefix: string;
  readonly open: OpenProbeSocket;
  /** Gets the frames that are no probes. */
  readonly onFrame?: (networkId: string, from: string, frame: Uint8Array) => void;
  /** Default: all paths are clear. */
  readonly pathTo?: (host: string, network: ShareNetwork) => PathFacts | undefined;
  readonly time: Pick<Time, 'after' | 'monotonicMs'>;
  readonly logger: Logger;
}

export const probeEveryMs = 1_000;
export const unusedProbeEveryMs = 30_000;
/** Number of latest probes that determine a path's state. */
const judgedTries = 3;
/** Paths probed in one round. If there are more, they take turns. */
const pairsPerRound = 256;
/**
 * Failed attempts to open a probe's socket before a warning is logged. There is one attempt a round, and a new network
 * gets the probe's address within a few.
 */
const quietTries = 5;

interface Try {
  /** The size of the large packet. */
  readonly bytes: number;
  readonly large: number;
  readonly small: number;
  readonly sentAt: number;
  largeCame: 'no' | 'intact' | 'damaged';
  smallCame: boolean;
}

interface Path {
  readonly networkId: string;
  readonly host: string;
  readonly vtep: string;
  readonly address: string;
  readonly tries: Try[];
  rttMs: number | null;
  /** When a frame last returned. */
  answeredAt: number | null;
  /** When it is probed again if it works and is not used. */
  dueAt: number;
}

interface Place {
  readonly netns: string;
  network: ShareNetwork;
  socket: ProbeSocket | null;
  opening: Promise<void> | undefined;
  /** Other hosts may send statements, also those that are not probed. */
  hasPeers: boolean;
  /** Number of failed attempts in a row to open the socket. */
  failedTries: number;
  paths: Map<string, Path>;
}

export class Prober {
  readonly narrowPaths: NarrowPaths;
  readonly cardTrials: CardTrials;
  /** By network id. */
  readonly #places = new Map<string, Place>();
  #sequence = 0;
  #cancel: (() => void) | undefined;

  constructor(private readonly options: ProberOptions) {
    this.narrowPaths = new NarrowPaths(options, (host) => this.#routesTo(host));
    this.cardTrials = new CardTrials(options);
  }

  start(): void {
    this.#cancel = every(this.options.time, probeEveryMs, () => this.#round());
  }

  stop(): void {
    this.#cancel?.();
    for (const id of [...this.#places.keys()]) this.#leave(id);
    this.cardTrials.keep(new Set());
    this.cardTrials.round();
  }

  /** Call with each whole share: determines the networks and hosts to probe. */
  follow(share: HostShare): void {
    const { self, netnsPrefix } = this.options;
    const live = new Map(share.hosts.filter((host) => host.live).map((host) => [host.id, host]));
    const met = new Map<string, Set<string>>();
    for (const { networkId, host } of share.members ?? share.endpoints) {
      if (host === self) continue;
      const hosts = met.get(networkId);
      if (hosts === undefined) met.set(networkId, new Set([host]));
      else hosts.add(host);
    }
    const kept = new Set(share.networks.map(({ id }) => id));
    for (const id of [...this.#places.keys()]) if (!kept.has(id)) this.#leave(id);
    for (const network of share.networks) {
      const { id, vni } = network;
      const place = this.#places.get(id) ?? {
        netns: `${netnsPrefix}${vni}`,
        network,
        socket: null,
        opening: undefined,
        hasPeers: false,
        failedTries: 0,
        paths: new Map<string, Path>(),
      };
      // Another MTU or another kind of encryption may not pass.
      if (place.network !== network) for (const path of place.paths.values()) path.dueAt = 0;
      place.network = network;
      const others = [...(met.get(id) ?? [])];
      place.paths = pathsTo(
        id,
        others.flatMap((host) => live.get(host) ?? []),
        place.paths,
      );
      place.hasPeers = others.length > 0 || network.entryHosts !== undefined;
      this.#places.set(id, place);
    }
    const overCard = [...this.#places.values()].flatMap(({ network, paths }) =>
      [...paths.values()].filter((path) => this.#mayUseCard(path, network)),
    );
    this.cardTrials.keep(new Set(overCard.map(({ vtep }) => vtep)));
  }

  /** Sends a frame that is no probe. If the socket is not open yet, the frame follows its opening. */
  send(networkId: string, address: string, frame: Uint8Array): void {
    const place = this.#places.get(networkId);
    if (place?.socket === null)
      void this.#enter(networkId, place).then(() => place.socket?.send(frame, address));
    else place?.socket.send(frame, address);
  }

  /** Closes the socket in a namespace that will be deleted or created again. */
  release(netns: string): void {
    for (const place of this.#places.values()) {
      if (place.netns !== netns) continue;
      place.socket?.close();
      place.socket = null;
    }
  }

  /** The worst path to each host; of equal ones, a clear one. Omits hosts without a result. */
  report(): Reachability[] {
    const worst = new Map<string, Reachability>();
    for (const { paths, network: shared } of this.#places.values()) {
      for (const path of paths.values()) {
        const state = stateOf(path);
        if (state === null) continue;
        const { host, networkId: network, rttMs } = path;
        const known = worst.get(host);
        const facts = this.options.pathTo?.(host, shared);
        const rank = (each: Reachability['state'], isClear: boolean) =>
          2 * badness[each] + Number(isClear);
        if (known && rank(known.state, !known.path) >= rank(state, !facts?.path)) continue;
        const size = this.#measuredMtu(path, shared);
        worst.set(host, {
          host,
          network,
          state,
          ...facts,
          ...(rttMs === null ? {} : { rttMs }),
          ...(size === undefined ? {} : { mtu: size }),
        });
      }
    }
    return [...worst.values()];
  }

  /** All paths in all networks, also those without a result. */
  ways(): TriedWay[] {
    const now = this.options.time.monotonicMs();
    return [...this.#places.values()].flatMap(({ network, paths }) =>
      [...paths.values()].map((path) => {
        const { host, rttMs, answeredAt, tries } = path;
        const size = this.#measuredMtu(path, network);
        const triedAt = tries.at(-1)?.sentAt;
        return {
          networkId: path.networkId,
          host,
          state: stateOf(path),
          mtu: fullSizeOf(network),
          ...this.options.pathTo?.(host, network),
          ...(size === undefined ? {} : { carriesMtu: size }),
          ...(rttMs === null ? {} : { rttMs }),
          ...(triedAt === undefined ? {} : { triedAgoMs: round(now - triedAt) }),
          ...(answeredAt === null ? {} : { answeredAgoMs: round(now - answeredAt) }),
        };
      }),
    );
  }

  #measuredMtu(path: Path, network: ShareNetwork): number | undefined {
    if (stateOf(path) !== 'small') return undefined;
    return this.narrowPaths.overlayMtuTo(path.host, this.#isTunneled(path, network));
  }

  #isTunneled({ host }: Path, network: ShareNetwork): boolean {
    return this.options.pathTo?.(host, network) !== undefined;
  }

  #mayUseCard(path: Path, network: ShareNetwork): boolean {
    return mayUseCard(network) && !this.#isTunneled(path, network);
  }

  /** Prefers the networks with the largest MTU, whose probes also measure the path. */
  #routesTo(host: string): ProbeRoute[] {
    const routes = new Map<boolean, ProbeRoute & { readonly mtu: number }>();
    for (const { socket, network, paths } of this.#places.values()) {
      const path = paths.get(host);
      if (socket === null || path === undefined || stateOf(path) === 'none') continue;
      const isTunneled = this.#isTunneled(path, network);
      if (network.mtu <= (routes.get(isTunneled)?.mtu ?? 0)) continue;
      const ask = (bytes: number): number => {
        const sequence = this.#number();
        socket.send(encodeProbe('ask', sequence, bytes - headersBytes), path.address);
        return sequence;
      };
      routes.set(isTunneled, { isTunneled, ask, mtu: network.mtu });
    }
    return [...routes.values()];
  }

  #round(): void {
    const open = [...this.#places].filter(([, { hasPeers }]) => hasPeers);
    for (const [id, place] of open) if (place.socket === null) void this.#enter(id, place);
    this.cardTrials.round();
    const now = this.options.time.monotonicMs();
    const due = open.flatMap(([, place]) => {
      if (place.socket === null || place.paths.size === 0) return [];
      const isUsed = place.socket.wasUsed();
      const paths = [...place.paths.values()];
      const needsTrial = (path: Path): boolean =>
        this.cardTrials.isUndecided(path.vtep) && this.#mayUseCard(path, place.network);
      return paths
        .filter((path) => isUsed || now >= path.dueAt || !works(path) || needsTrial(path))
        .map((path) => ({ place, path, isUsed }));
    });
    const triedAt = ({ path }: { path: Path }): number => path.tries.at(-1)?.sentAt ?? 0;
    due.sort((one, other) => triedAt(one) - triedAt(other));
    for (const { place, path, isUsed } of due.slice(0, pairsPerRound)) {
      this.#try(place, path);
      if (this.#mayUseCard(path, place.network)) this.#offerTrial(place, path, isUsed);
    }
    this.narrowPaths.round();
  }

  #try({ socket, network }: Place, path: Path): void {
    if (socket === null) return;
    const bytes = fullSizeOf(network);
    const large = this.#number();
    const small = this.#number();
    const sentAt = this.options.time.monotonicMs();
    path.tries.push({ bytes, large, small, sentAt, largeCame: 'no', smallCame: false });
    path.dueAt = sentAt + unusedProbeEveryMs;
    if (path.tries.length > judgedTries + 1) path.tries.shift();
    socket.send(encodeProbe('ask', large, bytes - headersBytes), path.address);
    socket.send(encodeProbe('ask', small, smallestFrameBytes), path.address);
    // A cluster test must not lower the MTU of the other networks.
    if (stateOf(path) !== 'small' || hasTestName(network.name)) return;
    const lostBytes = Math.max(...path.tries.map((tried) => tried.bytes));
    this.narrowPaths.loses(path.host, this.#isTunneled(path, network), lostBytes);
  }

  #offerTrial(place: Place, { vtep, networkId, address }: Path, isUsed: boolean): void {
    const ask = (bytes: number): number => {
      const sequence = trialFlags.isTrial + this.#number();
      place.socket?.send(encodeProbe('ask', sequence, bytes - headersBytes), address);
      return sequence;
    };
    this.cardTrials.offer(vtep, { networkId, bytes: fullSizeOf(place.network), isUsed, ask });
  }

  #number(): number {
    this.#sequence = (this.#sequence + 1) & sequenceBits;
    return this.#sequence;
  }

  #enter(networkId: string, place: Place): Promise<void> {
    place.opening ??= this.#open(networkId, place).finally(() => (place.opening = undefined));
    return place.opening;
  }

  async #open(networkId: string, place: Place): Promise<void> {
    const { self, open, logger } = this.options;
    const { netns } = place;
    const gone = (): void => void (place.socket = null);
    try {
      const address = probeOf(self).address;
      const frame = (bytes: Uint8Array, from: string) => this.#heard(place, bytes, from);
      const socket = await open({ netns, address }, { frame, gone });
      place.failedTries = 0;
      if (this.#places.get(networkId) === place) place.socket = socket;
      else socket.close();
    } catch (thrown) {
      place.failedTries += 1;
      // The first tries may come before the network's namespace has its probe.
      if (place.failedTries < quietTries) return;
      const level = place.failedTries === quietTries ? 'warn' : 'debug';
      logger.failed('open the probe', { netns, fault: String(thrown) }, level);
    }
  }

  #leave(networkId: string): void {
    this.#places.get(networkId)?.socket?.close();
    this.#places.delete(networkId);
  }

  #heard(place: Place, bytes: Uint8Array, from: string): void {
    const frame = decodeProbe(bytes);
    if (frame === null) return this.options.onFrame?.(place.network.id, from, bytes);
    const { kind, sequence, size, isIntact } = frame;
    if (kind === 'ask') {
      // The sender must learn of damage in this direction too, so the answer to a damaged frame is damaged.
      const answer = encodeProbe('answer', sequence, size);
      if (!isIntact) answer[answer.length - 1] = ~(answer[answer.length - 1] ?? 0);
      place.socket?.send(answer, from);
      return;
    }
    for (const path of place.paths.values()) {
      if (path.address !== from) continue;
      if (isIntact) this.narrowPaths.answered(path.host, sequence);
      if (isIntact) this.cardTrials.answered(path.vtep, sequence);
      const tried = path.tries.find(({ large, small }) => large === sequence || small === sequence);
      if (tried === undefined) return;
      if (tried.small === sequence) tried.smallCame = isIntact;
      else tried.largeCame = isIntact ? 'intact' : 'damaged';
      path.answeredAt = this.options.time.monotonicMs();
      const tookMs = path.answeredAt - tried.sentAt;
      path.rttMs = round(path.rttMs === null ? tookMs : path.rttMs + (tookMs - path.rttMs) / 8);
    }
  }
}

function pathsTo(networkId: string, hosts: Share['hosts'], known: Map<string, Path>) {
  const paths = new Map<string, Path>();
  for (const { id: host, vtep } of hosts) {
    const path = known.get(host);
    paths.set(
      host,
      path?.vtep === vtep
        ? path
        : {
            networkId,
            host,
            vtep,
            address: probeOf(host).address,
            tries: [],
            rttMs: null,
            answeredAt: null,
            dueAt: 0,
          },
    );
  }
  return paths;
}

const badness: Readonly<Record<Reachability['state'], number>> = {
  ok: 0,
  damaged: 1,
  small: 2,
  none: 3,
};

function works({ tries }: Path): boolean {
  return tries.at(-1)?.largeCame === 'intact';
}

/** Ignores the latest probe, whose answers may still arrive. Null if there are too few results. */
function stateOf({ tries }: Path): Reachability['state'] | null {
  const judged = tries.slice(0, -1).slice(-judgedTries);
  if (tries.some(({ largeCame }) => largeCame === 'intact')) return 'ok';
  if (judged.length < judgedTries) return null;
  if (judged.some(({ largeCame }) => largeCame === 'damaged')) return 'damaged';
  return judged.some(({ smallCame }) => smallCame) ? 'small' : 'none';
}

function round(ms: number): number {
  return Math.round(ms * 1_000) / 1_000;
}
