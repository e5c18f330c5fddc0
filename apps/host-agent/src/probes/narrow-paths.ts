// Measures the paths to other hosts that lose large packets, until they carry as much as this
// host's link again. The registry lowers the MTU only in the networks that have both ends of such a
// path.

import type { Logger } from '@skein/messaging';
import type { HostRecord } from '@skein/contracts';
import { maxNarrowPaths, overlayMtuOf, type HostLink } from '@skein/share';
import { PathMtu } from './path-mtu';
import { headersBytes, smallestFrameBytes } from './probe-frame';

type PathMtus = NonNullable<HostRecord['pathMtus']>;

/** A network in which another host answers probes. */
export interface ProbeRoute {
  readonly isTunneled: boolean;
  /** Sends a probe as a packet of this size. Returns its sequence number. */
  readonly ask: (bytes: number) => number;
}

export interface NarrowPathsOptions {
  readonly link: () => HostLink;
  /** The result of `pathMtus` has changed. */
  readonly onChange: () => void;
  readonly logger: Pick<Logger, 'warn'>;
}

interface Measurement {
  readonly search: PathMtu;
  /** The size that is being tried, and the sequence numbers of its unanswered probes. */
  trial?: { readonly size: number; readonly large: Set<number>; readonly small: Set<number> };
}

/** A path with a result is tried in one of so many rounds. */
const recheckRounds = 5;

export class NarrowPaths {
  /** By host id. A result stays while its host is away, so that the MTU is right at its return. */
  readonly #measurements = new Map<string, Measurement>();
  #isRestored = false;
  #reported = '[]';
  #rounds = 0;

  constructor(
    private readonly options: NarrowPathsOptions,
    /** At most one clear route and one through the tunnel. A size must pass on both. */
    private readonly routesTo: (host: string) => ProbeRoute[],
  ) {}

  /** Undefined until the results of the previous agent are known. */
  get pathMtus(): PathMtus | undefined {
    if (!this.#isRestored) return undefined;
    return [...this.#measurements].flatMap(([host, { search }]) =>
      search.settled === undefined ? [] : { host, mtu: search.settled },
    );
  }

  /** Takes over the results in the host's record, once. A restart would otherwise raise the MTU. */
  restore(recorded: PathMtus = []): void {
    if (this.#isRestored) return;
    this.#isRestored = true;
    this.#reported = JSON.stringify(recorded);
    for (const { host, mtu } of recorded) this.#add(host, mtu);
  }

  /** The largest packet in the overlay that gets to this host. Undefined: not measured. */
  overlayMtuTo(host: string, isTunneled: boolean): number | undefined {
    const settled = this.#measurements.get(host)?.search.settled;
    return settled && overlayMtuOf(this.options.link(), isTunneled, settled);
  }

  /** Packets of this size in the overlay do not get to the host, although small ones do. */
  loses(host: string, isTunneled: boolean, bytes: number): void {
    const known = this.#measurements.get(host);
    if (known === undefined) return this.#add(host);
    const { search } = known;
    if (search.isSearching || bytes > (this.overlayMtuTo(host, isTunneled) ?? 0)) return;
    search.shrank();
    delete known.trial;
  }

  answered(host: string, sequence: number): void {
    const trial = this.#measurements.get(host)?.trial;
    trial?.large.delete(sequence);
    trial?.small.delete(sequence);
  }

  /** Judges the probes of the last round, and sends the next ones. */
  round(): void {
    this.#rounds += 1;
    const isRecheckDue = this.#rounds % recheckRounds === 0;
    for (const [host, measurement] of this.#measurements) {
      const { search, trial } = measurement;
      delete measurement.trial;
      if (trial?.large.size === 0) search.passed(trial.size);
      // If the small probe is lost too, the size is not the cause.
      else if (trial?.small.size === 0) search.lost(trial.size);
      if (search.carried >= this.options.link().underlayMtu) this.#measurements.delete(host);
      else if (search.isSearching || isRecheckDue) this.#try(host, measurement);
    }
    const text = JSON.stringify(this.pathMtus ?? []);
    if (text === this.#reported) return;
    this.#reported = text;
    const facts = { pathMtus: this.pathMtus };
    this.options.logger.warn(facts, 'the MTU of a path to another host has changed');
    this.options.onChange();
  }

  #try(host: string, measurement: Measurement): void {
    const routes = this.routesTo(host);
    if (routes.length === 0) return;
    const link = this.options.link();
    const size = measurement.search.nextSize(link.underlayMtu);
    const large = routes.map(({ ask, isTunneled }) => ask(overlayMtuOf(link, isTunneled, size)));
    const small = routes.map(({ ask }) => ask(headersBytes + smallestFrameBytes));
    measurement.trial = { size, large: new Set(large), small: new Set(small) };
  }

  /** A path that finds no room here is still measured from its other end. */
  #add(host: string, known?: number): void {
    if (this.#measurements.has(host)) return;
    if (this.#measurements.size >= maxNarrowPaths) {
      const unused = [...this.#measurements.keys()].find((id) => this.routesTo(id).length === 0);
      if (unused === undefined) return;
      this.#measurements.delete(unused);
    }
    this.#measurements.set(host, { search: new PathMtu(known) });
  }
}
