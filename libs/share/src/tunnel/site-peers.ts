// Makes peers of the hosts of different sites, which need the tunnel for gossip, and of each relay and all hosts. A change of one host costs
// one look at each other host, and nothing while all hosts are in one site.

import type { HostFact } from '../facts';
import type { PeerShares } from './peer-shares';
import { isIndirect, siteOf } from './sites';
import type { TouchedByHost } from '../touched';

export class SitePeers {
  readonly #hosts = new Map<string, HostFact>();
  readonly #inSites = new Set<string>();
  readonly #testing = new Set<string>();
  readonly #relays = new Map<string, HostFact>();

  constructor(private readonly peers: PeerShares) {}

  /** Whether some host is outside of the managers' private network. */
  get hasSites(): boolean {
    return this.#inSites.size > 0;
  }

  /** To be called when the committed state has the record. Undefined: the host was removed. */
  hostChanged(id: string, after: HostFact | undefined, touched?: TouchedByHost): void {
    const before = this.#hosts.get(id);
    const hadSites = this.hasSites;
    if (after === undefined) this.#hosts.delete(id);
    else this.#hosts.set(id, after);
    if (after === undefined || siteOf(after) === undefined) this.#inSites.delete(id);
    else this.#inSites.add(id);
    if (after?.isRelay === true) this.#relays.set(id, after);
    else this.#relays.delete(id);
    const wasTesting = this.#testing.size > 0;
    this.#testing[after?.publicPaths === 'testing' ? 'add' : 'delete'](id);
    const tested = this.#testing.size > 0 ? this.#hosts.keys() : [];
    if (wasTesting || this.#testing.size > 0)
      this.peers.setGroup('testing', this.#testing, tested, touched);
    const { hasSites } = this;
    if (!hadSites && !hasSites) return;

    const relays = hasSites ? [...this.#relays.values()].sort(byId) : [];
    const areRelaysNew = choiceText(relays) !== choiceText(this.peers.relays);
    this.peers.relays = relays;
    const hasMoved = before === undefined || after === undefined || isIndirect(before, after);
    for (const other of hasMoved ? this.#hosts.values() : []) {
      const [was, is] = [before, after].map((host) => !!host && isIndirect(host, other));
      if (other.id !== id && was !== is) this.peers.countPair(id, other.id, is ? 1 : -1, touched);
    }
    if (hasMoved || before.isRelay !== after.isRelay) {
      const ids = relays.map((relay) => relay.id);
      this.peers.setGroup('relays', ids, ids.length > 0 ? this.#hosts.keys() : [], touched);
    }
    for (const host of areRelaysNew ? this.#inSites : []) this.peers.hostChanged(host, touched);
  }
}

const byId = (one: HostFact, other: HostFact): number => (one.id < other.id ? -1 : 1);

/** All of the relays that the choice of a pair depends on. */
const choiceText = (relays: readonly HostFact[]): string =>
  JSON.stringify(relays.map(({ id, state, paths }) => [id, state, paths?.relays]));
