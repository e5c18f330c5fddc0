// The plugin core with a simulated registry, which allocates and releases addresses and refuses those in use. Synchronous.

import type { Action, AttachOrder } from '../src/docker/plugin-core/actions';
import {
  PluginStateJournal,
  readPluginState,
} from '../src/docker/plugin-core/plugin-state-journal';
import { PluginCore } from '../src/docker/plugin-core/plugin-core';
import type { KnownNetwork } from '../src/containers/networks/declarations';
import { readCall, type Method } from '../src/docker/plugin-core/protocol';

export const web: KnownNetwork = {
  id: 'n1',
  name: 'web',
  internal: false,
  subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1', reserved: { printer: '10.1.0.9' } }],
};
export const dual: KnownNetwork = {
  id: 'n2',
  name: 'dual',
  internal: true,
  subnets: [
    { cidr: '10.2.0.0/24', gateway: '10.2.0.1', reserved: {} },
    { cidr: 'fd00:2::/64', gateway: 'fd00:2::1', reserved: {} },
  ],
};

export interface SimulatedEndpoint {
  readonly id: string;
  readonly network: string;
  readonly addresses: readonly string[];
  readonly mac: string;
}

export class SimulatedRegistry {
  readonly networks: KnownNetwork[] = [web, dual];
  readonly endpoints = new Map<string, SimulatedEndpoint>();
  plugin = new PluginCore();
  nowMs = 0;
  /** False: the host's kernel creates no interfaces. */
  isPlugging = true;
  /** The agent restarts before it learns that the next endpoint is attached. */
  isEnding = false;
  #ids = 0;
  #journal = new PluginStateJournal();
  #written = this.#journal.whole(this.plugin.pluginState);

  /** Restarts the agent with its saved state. */
  restart(): void {
    this.#keep();
    this.plugin = new PluginCore(readPluginState(this.#written));
    this.#journal = new PluginStateJournal();
    this.#written = this.#journal.whole(this.plugin.pluginState);
  }

  /** Returns what the engine gets: the body of the reply, or the error text. */
  call(method: Method, body: object): object | string {
    const read = readCall(method, JSON.stringify(body));
    if (!read.ok) return `invalid_request: ${read.field}`;
    let isFresh = false;
    for (let round = 0; round < 6; round += 1) {
      const action = this.plugin.handle(read.call, {
        find: (reference) => this.find(reference),
        newId: `e${(this.#ids += 1)}`,
        isAttaching: () => false,
        nowMs: this.nowMs,
        isFresh,
      });
      this.#keep();
      const answer = this.#act(action);
      this.#keep();
      if (answer !== null) return answer;
      isFresh = true;
    }
    return 'unavailable: no end';
  }

  find(reference: string): KnownNetwork | undefined {
    return this.networks.find(({ id, name }) => id === reference || name === reference);
  }

  #keep(): void {
    this.#written += this.#journal.changes(this.plugin.pluginState);
  }

  #act(action: Action): object | string | null {
    switch (action.kind) {
      case 'reply':
        return action.body;
      case 'refuse':
        return `${action.code}: ${action.message}`;
      case 'ask':
        return null;
      case 'declareFor':
        return null;
      case 'bindPool':
        return 'unavailable: the pool must be bound first';
      case 'wait':
        return null;
      case 'plug':
        if (!this.isPlugging) return 'unavailable: not in time';
        this.plugin.plugged(action.id);
        return null;
      case 'declare':
        this.networks.push({
          id: `declared-${action.network.name}`,
          ...action.network,
          internal: action.network.internal === true,
          subnets: (action.network.subnets ?? []).map(
            ({ cidr, gateway = cidr, reserved = {} }) => ({
              cidr,
              gateway,
              reserved,
            }),
          ),
        });
        return null;
      case 'attach':
        return this.#attach(action.order);
      case 'detach':
        this.endpoints.delete(action.id);
        this.plugin.detached(action.id);
        return action.body;
    }
  }

  #attach(order: AttachOrder): object | string | null {
    const { id, network: networkId, mac = `02:00:00:00:00:${this.#ids}`, instead } = order;
    if (instead !== undefined) this.endpoints.delete(instead);
    const before = this.endpoints.get(id);
    if (before !== undefined) return this.#attached(order, before);
    const others = [...this.endpoints.values()].filter(({ network }) => network === networkId);
    const held = new Set(others.flatMap(({ addresses }) => addresses));
    const network = this.find(networkId);
    const wanted = order.addresses ?? [];
    const addresses = (network?.subnets ?? []).map(({ cidr }) => {
      const [start = '', length] = cidr.split('/');
      const prefix = start.replace(/0$/, '');
      const asked = wanted.find((text) => text.startsWith(prefix));
      if (asked !== undefined) return `${asked}/${length}`;
      const range = order.ranges?.find((text) => text.startsWith(prefix));
      const first = range === undefined ? 2 : Number(range.slice(prefix.length).split('/')[0]);
      for (let last = first; ; last += 1) {
        if (!held.has(`${prefix}${last}/${length}`)) return `${prefix}${last}/${length}`;
      }
    });
    if (addresses.some((text) => held.has(text)) || others.some((each) => each.mac === mac)) {
      this.plugin.failed(order);
      return 'address_taken: by another';
    }
    const made = { id, network: networkId, addresses, mac };
    this.endpoints.set(id, made);
    if (!this.isEnding) return this.#attached(order, made);
    this.isEnding = false;
    this.restart();
    return 'nobody answers';
  }

  #attached(order: AttachOrder, { addresses, mac }: SimulatedEndpoint): object | string | null {
    const attached = { addresses, mac };
    return this.#act(this.plugin.attached(order, attached, (reference) => this.find(reference)));
  }
}

/** The MAC address of a container, by its number. */
export const macOf = (number: number) => `02:42:ff:00:00:${String(number).padStart(2, '0')}`;

export function addressRequest(poolId: string, mac: string, address = ''): object {
  return {
    PoolID: poolId,
    Address: address,
    Options: { 'com.docker.network.endpoint.macaddress': mac },
  };
}
