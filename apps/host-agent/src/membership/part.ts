// Gossips with the other hosts, directly or through the tunnel, to learn which of them are alive.

import { PathReporter, type HostState, type Sealing } from '@skein/agent';
import { tunnelNetns } from '@skein/kernel';
import { portHolders } from '@skein/machine';
import type { NetlinkKernel } from '@skein/netlink';
import { SwarmWatch } from '@skein/runtimes';
import type { UnsavedFiles } from '../files/unsaved-files';
import type { HostAgentConfig } from '../host-agent.config';
import type { HostPart } from '../host-part';
import { RegularCheck } from '../regular-check';
import { Gossip } from './gossip';
import { GossipPort } from './gossip-port';
import { accepts } from './kernel-answers';
import { otherAddresses } from './other-addresses';
import { Sites } from './sites';
import { sealingWith } from './statement-sealing';

export function membershipPart(
  config: HostAgentConfig,
  { hostId, netnsPrefix, current, link, tunnel, mailbox, messenger, time, logger }: HostState,
  kernel: NetlinkKernel,
  unsaved: UnsavedFiles,
): HostPart & { gossip: Gossip; gossipPort: GossipPort; swarm: SwarmWatch; sealing: Sealing } {
  const { vtep, gossipPort, stateDir } = config;
  const pathOf = (netns: string): string => kernel.pathOf(netns);
  const swarm = new SwarmWatch(vtep, () => void gossip.leavePortToSwarm());
  const port = new GossipPort({
    vtep,
    gossipPort,
    stateDir,
    swarm,
    holders: portHolders,
    unsaved,
    onChange: () => mailbox.post({ kind: 'registrationChanged' }),
    logger,
  });
  const sites = new Sites({ netns: pathOf(tunnelNetns(netnsPrefix)), port, tunnel, time, logger });
  const gossip: Gossip = new Gossip({
    config,
    hostId,
    netnsPrefix,
    current,
    pathOf,
    port,
    detour: sites.sockets,
    link,
    mailbox,
    time,
    logger,
  });
  const paths = new PathReporter({
    hostId,
    tunnel,
    otherAddresses: () => otherAddresses(vtep),
    rttMsTo: (host) => gossip.members().find(({ name }) => name === host)?.reach.rttMs ?? undefined,
    accepts,
    messenger,
    time,
  });
  const check = new RegularCheck('leave a port to Swarm', () => port.checkSwarm(), logger);
  return {
    gossip,
    gossipPort: port,
    swarm,
    sealing: sealingWith(gossip),
    beforeRuntimesStart: () => {
      // At a boot, Docker starts right after this.
      if (config.dockerSocket !== undefined) swarm.follow();
      gossip.prepare();
    },
    start: () => check.start(),
    natsConnected: () => gossip.start(),
    stop: () => {
      check.stop();
      swarm.stop();
      sites.sockets.close();
      return gossip.stop();
    },
    event: (event) => {
      const { kind } = event;
      if (event.kind === 'connected' && event.gossip) gossip.join(event.gossip);
      else if (kind === 'connected') void gossip.search();
      if (kind === 'handshakesRead') void sites.follow().then((reached) => gossip.rejoin(reached));
      if (kind === 'handshakesRead') void paths.follow();
      if (kind === 'registered') paths.registered();
      if (kind === 'displaced') void gossip.stop();
    },
    shareChanged: (changes) => void (changes ?? gossip.followStandIn()),
    registration: () => ({ gossip: gossip.address }),
    heartbeat: () => ({ opinions: sites.withPorts(gossip.opinions()) }),
    problems: () => port.faults,
  };
}
