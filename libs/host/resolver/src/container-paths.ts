// Under a policy the host asks the name servers in Docker's place. That must be no way past the
// container's own VPN or firewall, so each query first checks the container's paths to them.

import { closeSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import { addressesIn } from '@skein/names';
import { AF, nft, OpenNamespace, openSocket, outgoingLinkOf, type Libc } from '@skein/netlink';
import { isPublicAddress } from '@skein/share';
import { socketAddress } from './bind-sockets';
import type { Upstream } from './responder';

export type Path = 'direct' | 'tunnel' | 'blocked';

/** Only its route is looked up. */
const someOutsideAddress = '198.51.100.1';
const SOCK_RAW = 3;
const IPPROTO_RAW = 255;
/** The types of the links that Docker gives to a container. */
const engineLinks: readonly unknown[] = ['veth', 'macvlan', 'ipvlan'];
/** An IP header up to its destination. With a TTL of 0, the probe ends before Skein's policy. */
const probeStart = Buffer.from('4500001c000000000011000000000000', 'hex');
/** An empty UDP datagram from port 61053 to port 53. */
const probeEnd = Buffer.from('ee7d003500080000', 'hex');

/** Leaves a query to Docker unless the container has a direct path to one of its name servers. */
export function byOwnPath(paths: () => Path[], ofHost: Upstream, engine: Upstream): Upstream {
  return {
    ask: async (message, via) => {
      const found = paths();
      if (found.length === 0 || found.includes('direct')) return ofHost.ask(message, via);
      const answer = await engine.ask(message, via);
      // Docker 28 asks from the host too. The host then asks again, so that domain rules work.
      const isOutside = answer !== null && addressesIn(answer).some(isPublicAddress);
      return isOutside && !found.includes('tunnel') ? ofHost.ask(message, via) : answer;
    },
  };
}

/** Leaves out IPv6 servers, since most containers have no route to them. */
export function pathsTo(libc: Libc, netns: string, servers: readonly string[]): Path[] {
  const sandbox = new OpenNamespace(libc, netns);
  try {
    return servers.filter(isIPv4).map((server) => pathTo(libc, sandbox, server));
  } finally {
    sandbox.close();
  }
}

/** Whether the container's route to the internet uses a link that has none of these MACs. */
export function leavesPast(libc: Libc, netns: string, macs: readonly string[]): boolean {
  const sandbox = OpenNamespace.at(libc, netns);
  try {
    const index = sandbox && outgoingLinkOf(sandbox, someOutsideAddress);
    return index !== undefined && !macs.includes(sandbox?.link(index)?.mac ?? '');
  } finally {
    sandbox?.close();
  }
}

function pathTo(libc: Libc, sandbox: OpenNamespace, server: string): Path {
  // Every release of Docker asks the host's loopback from the host.
  if (server.startsWith('127.')) return 'direct';
  const index = outgoingLinkOf(sandbox, server);
  if (index === undefined) return 'blocked';
  if (!engineLinks.includes(sandbox.link(index)?.type)) return 'tunnel';
  const probe = Buffer.concat([probeStart, nft.bytesOfAddress(server), probeEnd]);
  const to = socketAddress(AF.INET, server, 0);
  const socket = sandbox.inside(() => openSocket(libc, AF.INET, SOCK_RAW, IPPROTO_RAW));
  // The call fails if the container's firewall refuses the packet.
  const sent = libc.sendto(socket, probe, probe.length, 0, to, to.length);
  closeSync(socket);
  return sent < 0 ? 'blocked' : 'direct';
}
