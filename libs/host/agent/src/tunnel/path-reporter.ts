// Tells the registry what this host has measured of its paths to other sites. The registry chooses
// the relays and the sites from that. A host without such peers reports nothing.

import type { Time } from '@skein/basics';
import { maxReportedNeighbors, reportPathsContract } from '@skein/contracts';
import { crossesInternet, maxOtherAddresses, maxReportedRelays, rttStepMs } from '@skein/share';
import type { RelayPath, TunnelPeer } from '@skein/share';
import type { Needs } from '../needs';
import type { Tunnel } from './tunnel';

export interface PathReporterOptions extends Needs<'hostId' | 'messenger'> {
  readonly tunnel: Pick<Tunnel, 'peers' | 'paths'>;
  /** Returns the other addresses of the link with the VTEP. */
  readonly otherAddresses: () => readonly string[];
  readonly rttMsTo: (host: string) => number | undefined;
  /** Whether a connection to `address:port` is accepted, outside of the tunnel. Never rejects. */
  readonly accepts: (address: string) => Promise<boolean>;
  readonly time: Pick<Time, 'monotonicMs'>;
}

/** A registry that has taken over knows no neighbors. A closed port is tried again as often. */
const repeatMs = 15_000;
const retryMs = 1_000;

const withoutPort = (socket = ''): string => socket.replace(/^\[|\]?:\d+$/g, '');

export class PathReporter {
  /** By host id. */
  #paths = new Map<string, RelayPath>();
  /** By gossip address. */
  #ports = new Map<string, { readonly at: number; isOpen: boolean }>();
  #addresses: { readonly all: readonly string[]; readonly at: number } | undefined;
  #sent: { readonly text: string; readonly dueAt: number } | undefined;

  constructor(private readonly options: PathReporterOptions) {}

  /** The registry may have lost the last report, or the host may be at another place. */
  registered(): void {
    this.#sent = undefined;
  }

  /** Call when the tunnel has read its handshakes. Never rejects. */
  async follow(): Promise<void> {
    const { hostId: host, tunnel, messenger, time } = this.options;
    const peers = tunnel.peers.filter(({ isIndirect, keys }) => isIndirect && keys.length > 0);
    if (peers.length === 0) return;
    const now = time.monotonicMs();
    const neighbors = this.#neighborsAmong(peers, now);
    const relays = this.#pathsTo(peers, now);
    // A report without a relay would change the choice of relays for a moment.
    if (relays === undefined) return;
    const report = { host, addresses: this.#otherAddresses(now), relays, neighbors };
    const text = JSON.stringify(report);
    if (text === this.#sent?.text && now < this.#sent.dueAt) return;
    const sent = (this.#sent = { text, dueAt: neighbors.length > 0 ? now + repeatMs : Infinity });
    await messenger.request(reportPathsContract, report, { timeoutMs: retryMs }).catch(() => {
      // The heartbeats tell when the registry is away.
      if (this.#sent === sent) this.#sent = undefined;
    });
  }

  #otherAddresses(now: number): string[] {
    if (this.#addresses === undefined || now - this.#addresses.at >= repeatMs)
      this.#addresses = { all: this.options.otherAddresses(), at: now };
    return this.#addresses.all.slice(0, maxOtherAddresses);
  }

  /** Undefined while the first try of some relay lasts. */
  #pathsTo(peers: readonly TunnelPeer[], now: number): RelayPath[] | undefined {
    const { tunnel, rttMsTo } = this.options;
    const relays = peers.filter(({ isRelay }) => isRelay).slice(0, maxReportedRelays);
    const paths: RelayPath[] = [];
    for (const relay of relays) {
      const before = this.#paths.get(relay.id);
      const via = tunnel.paths.viaOf(relay, now) ?? before?.via;
      if (via === undefined) return undefined;
      const measured = via === 'none' ? Infinity : (rttMsTo(relay.id) ?? Infinity);
      const least = Math.min(measured, (before?.via === via ? before.rttMs : null) ?? Infinity);
      const rttMs = least === Infinity ? undefined : Math.floor(least / rttStepMs) * rttStepMs;
      paths.push({ host: relay.id, via, rttMs });
    }
    this.#paths = new Map(paths.map((path) => [path.host, path]));
    return paths;
  }

  /**
   * The tunnel proves which host answers at a private address. But it also passes a firewall that
   * lets nothing in, as VXLAN would not. The port of gossip shows that Skein's ports are open.
   */
  #neighborsAmong(peers: readonly TunnelPeer[], now: number): string[] {
    const { tunnel, accepts } = this.options;
    const near = peers.filter(({ gossip, keys }) => {
      const address = withoutPort(gossip);
      const isThere = keys.some(
        (key) => withoutPort(tunnel.paths.seenAt(key.publicKey)) === address,
      );
      return gossip !== undefined && isThere && !crossesInternet(address);
    });
    const before = this.#ports;
    this.#ports = new Map();
    for (const { gossip = '' } of near) {
      let port = before.get(gossip);
      if (port === undefined || (!port.isOpen && now - port.at >= repeatMs)) {
        const tried = (port = { at: now, isOpen: false as boolean });
        void accepts(gossip).then((isOpen) => (tried.isOpen = isOpen));
      }
      this.#ports.set(gossip, port);
    }
    const open = near.filter(({ gossip = '' }) => this.#ports.get(gossip)?.isOpen);
    return open.slice(0, maxReportedNeighbors).map(({ id }) => id);
  }
}
