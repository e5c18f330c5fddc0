// Finds the ports that gossip and the kernel's devices could not open.

import { lostPortOf, type Agent } from '@skein/agent';
import { listensAt, portHolders } from '@skein/machine';
import type { HostPart } from '../host-part';
import type { GossipPort } from '../membership/gossip-port';
import { LostPorts, type LostPort } from './lost-ports';

export function lostPortsPart(agent: Agent, gossipPort: GossipPort): HostPart {
  const lostPorts = new LostPorts(() => findLostPorts(agent, gossipPort), portHolders);
  const check = (): Promise<void> => lostPorts.check();
  return { join: check, check, faults: () => lostPorts.faults };
}

function findLostPorts({ state, reconciler }: Agent, gossipPort: GossipPort): LostPort[] {
  const ofGossip: LostPort = {
    port: gossipPort.current,
    effect:
      "this host does not gossip, and failures of hosts are noticed later: stop that program, or repeat this host's init or join with --gossip-port",
    isInTheWay: (holder) => listensAt(holder, state.settings.vtep),
  };
  const ofKernel = new Set(reconciler.faults.flatMap((fault) => lostPortOf(fault) ?? []));
  const effect = 'the traffic that needs this port does not pass: stop that program';
  return [
    ...(gossipPort.isLost ? [ofGossip] : []),
    ...[...ofKernel].map((port): LostPort => ({
      port,
      effect,
      isInTheWay: (holder) => holder.port.endsWith('udp'),
    })),
  ];
}
