// Finds the ports that gossip and the kernel's devices could not open.

import type { Agent } from '@skein/agent';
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
    id: 'port_lost.gossip',
    isInTheWay: (holder) => listensAt(holder, state.settings.vtep),
  };
  return [
    ...(gossipPort.isLost ? [ofGossip] : []),
    ...reconciler.lostPorts.map((port): LostPort => ({
      port,
      id: 'port_lost.kernel',
      isInTheWay: (holder) => holder.port.endsWith('udp'),
    })),
  ];
}
