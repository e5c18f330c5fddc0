// The connections of `skein forward` to this host's containers.

import type { HostState } from '@skein/agent';
import { forwardLimits } from '@skein/contracts';
import { tcpSocketIn, type NetlinkKernel } from '@skein/netlink';
import type { HostPart } from '../host-part';
import type { LateMessenger } from '../nats/late-messenger';
import { Forwards } from './forwards';
import { AgentForwardsController } from './forwards.controller';

export function forwardsPart(
  { hostId, netnsPrefix, current, share, time }: HostState,
  kernel: NetlinkKernel,
  messenger: LateMessenger,
): HostPart {
  const forwards = new Forwards({
    hostId,
    share,
    endpoint: (id) => current.endpoint(id),
    socketIn: (vni, address) =>
      tcpSocketIn(kernel.pathOf(`${netnsPrefix}${vni}`), address, {
        readableHighWaterMark: forwardLimits.requestBytes,
      }),
    flush: async () => messenger.current?.flush(),
    time,
  });
  return {
    controllers: [AgentForwardsController],
    providers: [forwards],
    stop: () => forwards.stop(),
    shareChanged: () => forwards.closeForbidden(),
  };
}
