// Names the programs that have ports which gossip or the kernel's devices need. The agent goes on
// without those ports, and takes each as soon as it is free.

import type { Agent } from '@skein/agent';
import { listensAt, portHolders, type PortHolder } from '@skein/machine';
import { fault, type Fault } from '@skein/problems';
import type { HostPart } from '../host-part';
import type { GossipPort } from '../membership/gossip-port';
import { RegularCheck } from '../regular-check';

export function lostPortsPart({ state, reconciler }: Agent, gossipPort: GossipPort): HostPart {
  const blocksGossip = (holder: PortHolder): boolean => listensAt(holder, state.settings.vtep);
  const blocksKernel = (holder: PortHolder): boolean => holder.port.endsWith('udp');
  let faults: Fault[] = [];
  const look = async (): Promise<void> => {
    faults = await Promise.all([
      ...(gossipPort.isLost ? [faultOf('port_lost.gossip', gossipPort.current, blocksGossip)] : []),
      ...reconciler.lostPorts.map((port) => faultOf('port_lost.kernel', port, blocksKernel)),
    ]);
  };
  const check = new RegularCheck('find the holders of lost ports', look, state.logger);
  return {
    start: () => check.start(),
    natsConnected: look,
    stop: () => check.stop(),
    problems: () => faults,
  };
}

/** Never rejects. */
async function faultOf(
  id: 'port_lost.gossip' | 'port_lost.kernel',
  port: number,
  isInTheWay: (holder: PortHolder) => boolean,
): Promise<Fault> {
  const holder = (await portHolders(port).catch(() => [])).find(isInTheWay);
  return fault(id, { holder: holder?.name ?? 'another program', port: holder?.port ?? port });
}
