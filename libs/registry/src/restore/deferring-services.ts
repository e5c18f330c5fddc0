// Invariant (P1): after a restore, a service gets no new address until the hosts have reported, since any free one may be in use.
// `ServiceUpkeep` gives it one afterwards.

import type { SendCommand } from '../network-commands';
import type { FreshView } from '../state/fresh-view';

export function deferringServices(send: SendCommand, view: FreshView): SendCommand {
  return (networkId, command, context) => {
    const defers = view.isRestored && view.state.network(networkId)?.services === 'vip';
    return send(networkId, defers ? { ...command, defersServices: true } : command, context);
  };
}
