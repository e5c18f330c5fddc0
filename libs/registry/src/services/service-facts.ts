// Adds to each command what the network's actor must know to give services their addresses.
//
// Invariant (P1): after a restore, a service gets no new address until the hosts have reported,
// since any free one may be in use. `ServiceUpkeep` gives it one afterwards.

import { hasServiceAddresses, withAddresses } from '@skein/share';
import type { SendCommand } from '../network-commands';
import type { FreshView } from '../state/fresh-view';

export function withServiceFacts(send: SendCommand, view: FreshView): SendCommand {
  return (networkId, command, context) => {
    const { state } = view;
    const { services } = state.network(networkId) ?? {};
    const defers = view.isRestored && hasServiceAddresses({ services });
    if (defers) return send(networkId, { ...command, defersServices: true }, context);
    const hosts = services === 'auto' ? state.hostsOf(networkId).ids(withAddresses) : [];
    const downHosts = hosts.filter((id) => state.host(id)?.state !== 'up');
    return send(networkId, downHosts.length > 0 ? { ...command, downHosts } : command, context);
  };
}
