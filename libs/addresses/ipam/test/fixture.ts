// For the tests of this library: the store's state machine in memory.

import { keys, type AddressRecord, type SubnetTable } from '@skein/contracts';
import {
  createStore,
  newestProtocol,
  type StoreRequest,
  type TransactionReply,
} from '@skein/store';
import { planNetwork, type NetworkRequest } from '../src/network-plan';
import { type NetworkContent } from '../src/network-view';
import type { KeyValue, NetworkRecord, Transaction } from '../src/records';
import { defaultPools, type SubnetPools } from '../src/subnet-plan';

export const cause = { request: 'r1', at: 1_000 };

export class FixtureStore {
  private readonly store = createStore({ protocolVersion: newestProtocol });

  get revision(): number {
    return this.store.status.revision;
  }

  apply(request: StoreRequest): TransactionReply {
    const index = this.store.status.appliedIndex + 1;
    const [outcome] = this.store.apply(index, { at: index, requests: [request] });
    if (outcome === undefined || !outcome.ok) throw new Error(JSON.stringify(outcome));
    return outcome.reply as TransactionReply;
  }

  commit({ compare, success }: Transaction): TransactionReply {
    return this.apply({ type: 'txn', compare, success, failure: [] });
  }

  put(key: string, value: unknown): void {
    this.apply({ type: 'put', key, value: JSON.stringify(value) });
  }

  all(prefix: string, from = prefix): readonly KeyValue[] {
    const outcome = this.store.range({ key: from, rangeEnd: `${prefix}\x7f` });
    if (!outcome.ok) throw new Error(outcome.refusal.message);
    const { kvs, more } = outcome.reply;
    return more ? [...kvs, ...this.all(prefix, `${kvs.at(-1)?.key}\0`)] : kvs;
  }

  get(key: string) {
    return this.all(key).find((kv) => kv.key === key);
  }

  addresses(id: string): AddressRecord[] {
    return this.all(keys.addresses(id)).map((kv) => JSON.parse(kv.value) as AddressRecord);
  }

  directory() {
    const table = this.get(keys.subnetTable);
    const networks = this.all('/skein/network/').map((kv) => JSON.parse(kv.value) as NetworkRecord);
    return {
      table: {
        record: table === undefined ? { subnets: [] } : (JSON.parse(table.value) as SubnetTable),
        modRevision: table?.modRevision ?? 0,
      },
      vnis: new Set(networks.map(({ vni }) => vni)),
      nameOf: (id: string) => networks.find((one) => one.id === id)?.name ?? id,
    };
  }

  plan(request: NetworkRequest, pools: SubnetPools = defaultPools) {
    return planNetwork(request, this.directory(), {
      pools,
      cause,
      complete: (part) => part,
    });
  }

  create(request: Omit<NetworkRequest, 'id'>, pools?: SubnetPools): NetworkRecord {
    const plan = this.plan({ id: request.name, ...request }, pools);
    if (!plan.ok) throw new Error(plan.refusal.message);
    if (!this.commit(plan.reply.transaction).succeeded) throw new Error('not committed');
    return plan.reply.reply;
  }

  content(id: string): NetworkContent | null {
    const network = this.get(keys.network(id));
    if (network === undefined) return null;
    return {
      network: JSON.parse(network.value) as NetworkRecord,
      networkRevision: network.modRevision,
      addresses: this.all(keys.addresses(id)),
      macs: this.all(keys.macs(id)),
      endpoints: this.all(keys.endpoints(id)),
      services: this.all(keys.services(id)),
      detachments: this.all(keys.detachments(id)),
    };
  }
}
