// Finds out how a joining machine will reach the cluster, and checks the ports that this needs.
// Only hosts that talk in clear need open ports. For all others, one way to a gateway is enough.

import type { EnrolmentReply } from '@skein/contracts';
import { isRemoteWorker, relayAccessOf, type HostSetup } from '@skein/install';
import { openRelay } from '@skein/tcp-relay';
import { checkFirewall } from '../firewall/advice';
import {
  demandDatagrams,
  demandReachable,
  listenerAt,
  tunnelOnlyHint,
  type Contact,
} from '../machine/gateway-contact';
import { checkFailed } from '../machine/machine-checks';
import { portsToOpen } from '../machine/ports';
import type { Steps } from '../output/steps';

export interface Placement {
  /** Absent: it is not behind NAT. */
  readonly publicAddress: string | undefined;
  readonly isTunnelOnly: boolean;
}

export function placementOf(
  { ownAddress, manager, relay }: Contact,
  { seenAddress = ownAddress, managers, peers }: EnrolmentReply,
  isTold: boolean,
): Placement {
  const seen = relay?.seenAddress ?? seenAddress;
  const publicAddress = seen === ownAddress ? undefined : seen;
  const isOfOtherFamily = peers.some(
    ({ gossip }) => listenerAt(gossip).address.includes(':') !== ownAddress.includes(':'),
  );
  const isAtOtherAddress = managers.every(({ address }) => address !== manager);
  const hasNoClearPath = peers.length === 0 || isOfOtherFamily;
  const isApart = relay !== undefined || (isAtOtherAddress && hasNoClearPath);
  return { publicAddress, isTunnelOnly: isTold || (isApart && publicAddress === undefined) };
}

export function demandWireguard(
  hasWireguard: boolean,
  { needsTunnel, hostsWithoutTunnel }: EnrolmentReply,
  { publicAddress, isTunnelOnly }: Placement,
): void {
  const lacking = hasWireguard ? hostsWithoutTunnel?.join(', ') : 'this machine';
  if (lacking === undefined || !(needsTunnel || isTunnelOnly || publicAddress)) return;
  const cause = publicAddress
    ? `This machine is behind NAT, at ${publicAddress}`
    : 'This machine cannot talk to all other hosts in clear';
  throw checkFailed(
    `${cause}, and WireGuard is missing on ${lacking}`,
    'Install the kernel module wireguard there, or the package wireguard-go.',
  );
}

export interface PathCheck extends Placement {
  readonly setup: HostSetup;
  readonly contact: Contact;
  readonly peers: EnrolmentReply['peers'];
  readonly isManager: boolean;
  readonly checksFirewall: boolean;
  /** Lets the manager send datagrams to these ports. */
  readonly probe: Parameters<typeof demandDatagrams>[2];
}

/** Returns the ports that should be open on this machine. */
export async function checkPaths(steps: Steps, check: PathCheck): Promise<string[]> {
  const { setup, contact, publicAddress, isTunnelOnly, isManager } = check;
  const { address, managers, ports } = setup.host;
  const peers = isTunnelOnly ? [] : check.peers;
  const isAlone = (publicAddress !== undefined || isTunnelOnly) && peers.length === 0;
  const open = isAlone && !isManager ? [] : portsToOpen(setup.host, isManager);
  const others = managers.map((manager) => manager.address);
  if (check.checksFirewall)
    await checkFirewall(steps, { address, peers: others, ports: open, vxlanPort: ports.vxlan });
  // Behind NAT, the agents find out later who is in the same network.
  const inClear = publicAddress === undefined ? peers : [];
  const ofManagers = (port: number) => managers.map((own) => ({ ...own, name: own.id, port }));
  const ofPeers = inClear.map((peer) => ({ name: peer.host, ...listenerAt(peer.gossip) }));
  const mayRelay = isRemoteWorker(setup.host) && !isManager;
  const reached = Promise.all([
    mayRelay
      ? demandNatsOrRelay(setup, () => demandReachable(ofManagers(ports.nats), address))
      : demandReachable(ofManagers(ports.nats), address, isManager ? '' : tunnelOnlyHint),
    demandReachable(ofPeers, address, tunnelOnlyHint),
    demandReachable(isManager ? ofManagers(ports.routes) : [], address),
  ]);
  for (const fault of (await steps.out.progress('checking ports', reached)).flat())
    steps.warn(fault);
  if (inClear.length > 0) {
    const arrived = demandDatagrams(contact, [ports.gossip, ports.vxlan], check.probe);
    await steps.out.progress('checking ports', arrived);
  }
  if (publicAddress !== undefined) steps.done(`This machine is behind NAT, at ${publicAddress}`);
  if (contact.relay !== undefined) {
    const way = contact.relay.proxy === undefined ? '' : ', through the proxy of HTTPS_PROXY';
    steps.done(`This machine reaches ${contact.manager} only over HTTPS${way}`);
  }
  return open;
}

/** Returns the warnings of the direct check, which is made only if no relay leads to NATS. */
async function demandNatsOrRelay(
  setup: HostSetup,
  checkDirectly: () => Promise<string[]>,
): Promise<string[]> {
  const end = new AbortController();
  const relays = setup.host.managers.map((manager) =>
    openRelay(manager, 'nats', relayAccessOf(setup), end.signal),
  );
  const answered = Promise.any(relays).finally(() => end.abort());
  return answered.then(() => [], checkDirectly);
}
