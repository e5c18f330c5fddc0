// Open connections of a network: for ending those that its policy forbids, and for tracking those
// that are older than its tracking.

import type { Family, Protocol } from './objects';

/** Linux takes the ports of clients from here on. */
export const firstClientPort = 32_768;
/** The mark of a TCP connection whose start was not seen, so that its tracked direction may be wrong. */
export const midwayMark = 0x8000_0000;
/** The mark of a connection to a port of `docker run -p`. No policy applies to it. */
export const mappedMark = 0x1000_0000;

/** A network's namespace answers at a container's address on Docker's bridge. */
export interface MappedAddress {
  readonly networkId: string;
  /** The container's addresses in that network, and on Docker's bridge. */
  readonly address: string;
  readonly bridged: string;
  /** The host's side of the bridge. */
  readonly bridge: { readonly address: string; readonly mac: string; readonly mtu: number };
  /** The container's ports of `-p`, with the host's address of each. Absent: not known yet. */
  readonly ports?: readonly MappedPort[] | undefined;
}

export interface MappedPort {
  readonly address: string;
  readonly protocol: Protocol;
  readonly port: number;
  readonly targetPort: number;
}

/** Whether the kernel begins to track a TCP connection whose start it has not seen. */
export const pickUpSetting = 'net/netfilter/nf_conntrack_tcp_loose';

/** How a connection may have been opened, after destination NAT. One whose direction is unknown has two. */
export interface Opening {
  readonly client: string;
  readonly server: string;
  readonly protocol: Protocol;
  /** The server's. */
  readonly port: number;
  /** The client's address after source NAT. Only for `forgetOutbound`. */
  readonly sentAs?: string | undefined;
  /** The numbers of the domain patterns under which the server is open for the client. */
  readonly learned?: readonly number[] | undefined;
}

export interface ConnectionScope {
  readonly netns: string;
  /** The table with the learned addresses. */
  readonly table: string;
  /** TCP sockets at these addresses count too, even if they are not tracked. */
  readonly sandboxes: readonly { readonly path: string; readonly addresses: readonly string[] }[];
}

/** An outside address that answers to a client's DNS queries have opened. */
export interface LearnedAddress {
  readonly client: string;
  readonly server: string;
  /** The numbers of the domain patterns that those answers match. */
  readonly numbers: readonly number[];
}

/** The map from a client, a server and a slot to the number in that slot. */
export const learnedMap = (family: Family): string => `sk-learned-${family}`;

export interface Connections {
  /**
   * Ends the connections that have only refused openings. The firewall must already refuse their
   * packets: the ends of a TCP connection are only made to send one, which gets a reset.
   *
   * It takes a time that grows with the traffic, and other calls go on meanwhile. `refusedAmong`
   * gets a few openings at a time. A refused one may come again, with its `learned` numbers.
   */
  endRefused(
    scope: ConnectionScope,
    refusedAmong: (openings: readonly Opening[]) => readonly Opening[],
  ): Promise<void>;
  /** Deletes the entries that `staleAmong` returns, of those whose source alone is translated. */
  forgetOutbound(
    netns: string,
    staleAmong: (openings: readonly Opening[]) => readonly Opening[],
  ): Promise<void>;
  /**
   * Makes both ends of the sandboxes' TCP connections into these subnets send a packet, the client
   * first. Otherwise NAT could give the addresses and ports of an idle one to a new connection.
   */
  track(scope: ConnectionScope, subnets: readonly string[]): Promise<void>;
}
