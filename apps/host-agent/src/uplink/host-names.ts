// Tells systemd-resolved to send the host's queries for NAME.NETWORK through the network's uplink, to the resolver at its gateway.

import type { ShareNetwork } from '@skein/contracts';
import { cidr, containsCidr } from '@skein/ip';
import { readOwnFile } from '@skein/machine';
import { searchDomain } from '@skein/names';
import { hostLinkName } from '@skein/dataplane';
import { findProgram, runProgram } from './programs';

/** For each network with host access that overlaps one with a lower VNI: that one. */
export function hiddenNetworks(networks: readonly ShareNetwork[]): Map<ShareNetwork, ShareNetwork> {
  const open = networks
    .filter(({ hostAccess }) => hostAccess === true)
    .sort((one, other) => one.vni - other.vni)
    .map((network) => ({ network, subnets: network.subnets.map((each) => cidr(each.cidr)) }));
  const hidden = new Map<ShareNetwork, ShareNetwork>();
  for (const [at, { network, subnets }] of open.entries()) {
    const first = open
      .slice(0, at)
      .find((other) =>
        other.subnets.some((one) =>
          subnets.some((own) => containsCidr(one, own) || containsCidr(own, one)),
        ),
      );
    if (first !== undefined) hidden.set(network, first.network);
  }
  return hidden;
}

/** 127.0.0.53:53. A resolved of another namespace would take the index of an uplink for that of one of its own links. */
const runsHere = (): boolean =>
  / (3500007F|7F000035):0035 /.test(readOwnFile('/proc/self/net/udp'));

/** `networks`: those with an uplink. The settings of a link go with it. */
export async function keepHostNames(
  networks: readonly ShareNetwork[],
  named: ReadonlySet<ShareNetwork>,
): Promise<void> {
  const path = findProgram('resolvectl');
  if (networks.length === 0 || path === undefined || !runsHere()) return;
  const listing = await runProgram(path, ['domain']);
  for (const network of networks) {
    const device = hostLinkName(network.vni);
    const line = listing.find((each) => each.includes(`(${device}):`));
    if (line === undefined) continue;
    const found = line.slice(line.indexOf('):') + 2).trim();
    const domain = `~${network.name.toLowerCase()}`;
    if (!named.has(network)) {
      if (found !== '') await runProgram(path, ['revert', device]);
    } else if (!found.split(' ').includes(domain)) {
      await runProgram(path, ['default-route', device, 'false']);
      await runProgram(path, ['dns', device, network.subnets[0]?.gateway ?? '']);
      // Last, since it shows that the others are set.
      await runProgram(path, ['domain', device, domain, `${domain}.${searchDomain}`]);
    }
  }
}
