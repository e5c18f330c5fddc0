// The decisions of the Docker plugin, as a state machine: takes a call and its context, returns an action. Calls may be repeated, out of
// order, or have unknown ids. None of this takes an address from a container that uses it, or leaks an address permanently.

import { withoutPrefix } from '@skein/ip';
import { reply, type Action, type Attached, type AttachOrder } from './actions';
import { addressReply, releaseAddress, requestAddress, requestPool } from './address-calls';
import type { CallContext, Circumstances } from './call-context';
import { PluginState, type Hold } from './plugin-state';
import { createEndpoint, deleteEndpoint, join, leave } from './endpoint-calls';
import { fixedReplies } from './fixed-replies';
import { createNetwork } from './network-calls';
import { poolOf, type FindNetwork } from './networks';
import type { Call } from './protocol';

export class PluginCore {
  readonly #offers = {
    poolsAskedAt: new Map<string, number>(),
    lateSubnets: new Set<string>(),
    offeredSubnets: new Set<string>(),
  };

  constructor(readonly pluginState = new PluginState()) {}

  handle(call: Call, circumstances: Circumstances): Action {
    const known: CallContext = { ...circumstances, ...this.#offers, pluginState: this.pluginState };
    switch (call.method) {
      case 'IpamDriver.RequestPool':
        return requestPool(call.body, known);
      case 'IpamDriver.RequestAddress':
        return requestAddress(call.body, known);
      case 'IpamDriver.ReleaseAddress':
        return releaseAddress(call.body, known);
      case 'NetworkDriver.CreateNetwork':
        return createNetwork(call.body, known);
      case 'NetworkDriver.DeleteNetwork':
        this.pluginState.bindings.delete(call.body.NetworkID);
        this.pluginState.placeholders.delete(call.body.NetworkID);
        return reply();
      case 'NetworkDriver.CreateEndpoint':
        return createEndpoint(call.body, known);
      case 'NetworkDriver.DeleteEndpoint':
        return deleteEndpoint(call.body, known);
      case 'NetworkDriver.Join':
        return join(call.body, known);
      case 'NetworkDriver.Leave':
        return leave(call.body, known);
      default:
        return reply(fixedReplies[call.method]);
    }
  }

  /** To be called when the endpoint of an order is attached. Returns the reply to the call. */
  attached(order: AttachOrder, { addresses, mac }: Attached, find: FindNetwork): Action {
    const { id, network, then } = order;
    // Only free addresses are assigned. So an earlier holder is gone without a call of the engine, as in a reboot.
    for (const text of addresses) {
      const earlier = this.pluginState.byAddress(network, withoutPrefix(text));
      if (earlier !== undefined) this.pluginState.holds.delete(earlier.id);
    }
    const isClaimed = then.reply === 'endpoint';
    this.pluginState.put({
      id,
      network,
      mac,
      addresses: [...addresses],
      isClaimed,
      isPlugged: false,
      isReleased: false,
      ...(then.reply === 'endpoint' ? { engineId: then.engineId } : {}),
    });
    // Before a restart, the agent has already attached this endpoint, with other addresses.
    const has = (plain: string) => addresses.some((text) => withoutPrefix(text) === plain);
    if (order.addresses?.every(has) === false) return { kind: 'wait', id };
    if (then.reply === 'endpoint') {
      return reply({ Interface: then.hasMac ? {} : { MacAddress: mac } });
    }
    const pool = poolOf(then.poolId, find);
    if ('kind' in pool) return pool;
    return addressReply(addresses, pool.subnet);
  }

  /** To be called when the host's kernel has the endpoint's interface. */
  plugged(id: string): void {
    this.pluginState.change(id, { isPlugged: true });
  }

  /** To be called when the attach has failed. */
  failed({ id }: AttachOrder): void {
    const hold = this.pluginState.holds.get(id);
    if (hold?.addresses.length === 0) this.pluginState.holds.delete(id);
  }

  /** To be called when the endpoint is detached at the registry. */
  detached(id: string): void {
    this.pluginState.holds.delete(id);
  }

  /** Records that the endpoint must be detached when the agent has a share, perhaps by a later run of the agent. No call finds it any more. */
  postpone(id: string): void {
    this.pluginState.change(id, { mac: '', addresses: [], isReleased: true });
  }

  postponed(): Hold[] {
    const holds = [...this.pluginState.holds.values()];
    return holds.filter(({ isReleased, addresses }) => isReleased && addresses.length === 0);
  }
}
