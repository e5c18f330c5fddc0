// What the agent does for the hosts of other sites beside planning the tunnel: pings, gossip through the tunnel, and reports. It has no
// timer, and runs when the tunnel has read its handshakes.

import { pingEveryMs, type Tunnel } from '@skein/agent';
import type { Time } from '@skein/basics';
import type { Opinion } from '@skein/contracts';
import { parseAddress } from './swim-udp/socket-address';
import { TunnelSockets, type TunnelSocketsOptions } from './tunnel-sockets';

export interface SitesOptions extends TunnelSocketsOptions {
  readonly tunnel: Pick<Tunnel, 'peers' | 'plan' | 'reached' | 'paths'>;
  readonly time: Pick<Time, 'monotonicMs'>;
}

export class Sites {
  readonly sockets: TunnelSockets;
  #pingedAt = -Infinity;
  /** By gossip address: whether the path that works is direct. */
  #working = new Map<string, boolean>();
  #publicPorts = new Map<string, NonNullable<Opinion['publicPorts']>>();

  constructor(private readonly options: SitesOptions) {
    this.sockets = new TunnelSockets(options);
  }

  /** Returns the gossip addresses of the hosts to which a path has begun to work. Never rejects. */
  async follow(): Promise<string[]> {
    const { tunnel, time } = this.options;
    const { plan, reached, paths } = tunnel;
    const peers = tunnel.peers.filter(({ isIndirect }) => isIndirect);
    await this.sockets.follow(peers, plan);
    if (plan !== undefined && time.monotonicMs() - this.#pingedAt >= pingEveryMs) {
      this.#pingedAt = time.monotonicMs();
      this.sockets.ping(plan);
    }
    const before = this.#working;
    this.#working = new Map();
    this.#publicPorts = new Map();
    for (const { id, gossip = '', keys } of peers) {
      if (reached.has(id))
        this.#working.set(
          gossip,
          keys.some(({ publicKey }) => paths.seenAt(publicKey)),
        );
      const ports = keys.flatMap(({ publicKey, slot, endpoints }) => {
        const seen = parseAddress(paths.seenAt(publicKey) ?? '');
        const isCandidate = endpoints.some((each) => parseAddress(each)?.host === seen?.host);
        const isPublic = seen !== null && isCandidate && seen.host !== parseAddress(gossip)?.host;
        return isPublic ? [[slot, seen.port] as const] : [];
      });
      if (ports.length > 0) this.#publicPorts.set(id, Object.fromEntries(ports));
    }
    const changed = [...this.#working].filter(
      ([address, isDirect]) => before.get(address) !== isDirect,
    );
    return changed.map(([address]) => address);
  }

  /** Adds the ports at which this host sees the hosts behind NAT. */
  withPorts(opinions: Opinion[]): Opinion[] {
    if (this.#publicPorts.size === 0) return opinions;
    return opinions.map((each) => ({ ...each, publicPorts: this.#publicPorts.get(each.host) }));
  }
}
