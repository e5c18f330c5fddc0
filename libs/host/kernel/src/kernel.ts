// The port to a kernel. libs/host/netlink implements it for Linux, and the simulation in memory. Neither knows what objects are for.

import type { Connections } from './connections';
import type { PortCheck, KernelObject, Peer, Sysctl } from './objects';

/** Repeating a change does no harm, and neither does removing an object that is gone. */
export interface Change {
  readonly action: 'put' | 'remove';
  readonly object: KernelObject;
  /** For a put: the object with the same key that the kernel is believed to have. */
  readonly found?: KernelObject;
  /** For a put: `found` can't be changed into `object`, and is deleted first. */
  readonly replaces?: true;
  /** It is needed only because of another change, such as a row on a device that is created. */
  readonly follows?: true;
  /** "vni 100 wanted, 200 found". */
  readonly reason: string;
}

export interface KernelFault {
  /** Position in the list of changes. */
  readonly at: number;
  /**
   * `skipped`: it was not tried, because a change that it needs has failed. `port_of_host`: one of
   * the host's own services has a port of this check.
   */
  readonly code: 'sandbox_not_found' | 'program_failed' | 'skipped' | 'port_of_host';
  /** The kernel's own text. */
  readonly message: string;
}

export interface ReadRequest {
  readonly netns: string;
  /** Only tables whose names start with this are read. */
  readonly tablePrefix: string;
  readonly sysctls: readonly Omit<Sysctl, 'kind' | 'netns'>[];
  /** Those whose ports are free are found. */
  readonly portChecks?: readonly PortCheck[];
  /** Where to look for the other ends of veths, by name of the veth. */
  readonly sandboxes: ReadonlyMap<string, string>;
  /** The expected `underlay` of the VXLAN devices that have one, by their name. */
  readonly underlays?: ReadonlyMap<string, string>;
}

export interface Kernel {
  /** Absent: it carries no traffic. */
  readonly connections?: Connections;
  /** The names of the networks' and the tunnel's namespaces, including those of which only the file is left. */
  namespaces(): Promise<string[]>;
  /** The objects of one namespace; none if it does not exist. Of the host's own namespace, only the firewall and forwarding. */
  read(request: ReadRequest): Promise<KernelObject[]>;
  /** Only the peers of a namespace's WireGuard devices, with their status. Much cheaper than `read`. */
  peers(netns: string): Promise<Peer[]>;
  /**
   * Makes the changes in order, and returns those that were not made. The changes of a namespace stand together, and so do those of its
   * firewall, which are one transaction, except for late chains.
   */
  apply(changes: readonly Change[]): Promise<KernelFault[]>;
}
