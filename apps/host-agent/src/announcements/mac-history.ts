// Remembers the last MAC of each address, also after its release, to find the addresses for which containers of this host may have another
// MAC in their neighbor caches. Only those are announced, since each announcement is copied to every container. Pure.

import { bareAddress, type Change } from '@skein/vxlan';

export interface Announcement {
  readonly netns: string;
  readonly address: string;
  readonly mac: string;
}

interface NetworkHistory {
  readonly macs: Map<string, string>;
  /** Whether it goes back to the creation of the network's namespace. If not, any address may have had another MAC. */
  readonly isComplete: boolean;
}

/** For one network. An IPv6 subnet never runs out of new addresses. */
export const maxAddresses = 131_072;

export class MacHistory {
  readonly #networks = new Map<string, NetworkHistory>();

  /** Records the changes of a plan, and returns the addresses to announce. */
  record(changes: readonly Change[]): Announcement[] {
    const announcements: Announcement[] = [];
    const put = (netns: string, address: string, mac: string): void => {
      if (this.#replace(netns, address, mac)) announcements.push({ netns, address, mac });
    };
    for (const change of changes) {
      if (change.kind === 'namespace') {
        if (change.action === 'remove') this.#networks.delete(change.netns);
        else this.#networks.set(change.netns, { macs: new Map(), isComplete: true });
      } else if (change.kind === 'neighbor' && change.action === 'put') {
        put(change.netns, change.address, change.mac);
      } else if (change.kind === 'veth' && change.action === 'put') {
        for (const text of change.addresses) put(change.netns, bareAddress(text), change.mac);
      }
    }
    return announcements;
  }

  /** Returns whether the address may have had another MAC. */
  #replace(netns: string, address: string, mac: string): boolean {
    let history = this.#networks.get(netns);
    if (history === undefined || history.macs.size >= maxAddresses) {
      history = { macs: new Map(), isComplete: false };
      this.#networks.set(netns, history);
    }
    const previous = history.macs.get(address);
    history.macs.set(address, mac);
    return previous === undefined ? !history.isComplete : previous !== mac;
  }
}
