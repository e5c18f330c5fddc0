// P1 for services: the addresses in a service's record are held for it and for nobody else, the service has them when a backend is attached,
// and it keeps them while it has backends. No port belongs to two services.

import { keys, type AddressRecord, type RevisionEvents } from '@skein/contracts';
import { bare, type CommittedHistory } from '../committed';
import type { SystemViolations } from '../rules';
import { portKeys } from './balancing';

export class ServiceAddresses {
  /** The records of the addresses that are held for services, by key. */
  private readonly held = new Map<string, AddressRecord>();
  /** The addresses of each service. */
  private known = new Map<string, readonly string[]>();

  constructor(
    private readonly violations: SystemViolations,
    private readonly committed: CommittedHistory,
  ) {}

  /** Called after each revision. */
  took({ revision, events }: RevisionEvents): void {
    for (const { kv, type } of events) {
      if (!kv.key.startsWith(keys.allAddresses)) continue;
      const record = type === 'put' ? (JSON.parse(kv.value) as AddressRecord) : undefined;
      if (record?.state === 'held' && record.service !== undefined) this.held.set(kv.key, record);
      else this.held.delete(kv.key);
    }
    const before = this.known;
    this.known = new Map();
    const unused = new Set(
      [...this.held.values()].map((each) => `${each.networkId}/${each.service} ${each.address}`),
    );
    const { state } = this.committed;
    for (const { id, networkId, record, members } of state.services()) {
      const addresses = record?.addresses ?? [];
      this.known.set(id, addresses);
      const lost = before.get(id)?.find((each) => !addresses.includes(each));
      if (lost !== undefined && members.size > 0 && this.familiesOf(networkId) > 0)
        this.report(`${id} has backends and loses ${lost}`);
      for (const address of addresses) {
        if (!unused.delete(`${id} ${address}`))
          this.report(`${id} has ${address}, which is not held for it`);
        for (const endpoint of state.endpointsOf(networkId).values()) {
          if (endpoint.addresses.map(bare).includes(address))
            this.report(`${id} and ${endpoint.id} have ${address}`);
        }
      }
      const isJoined = [...members.keys()].some(
        (member) => this.committed.endpoint(member)?.attachedAt === revision,
      );
      if (isJoined && addresses.length < this.familiesOf(networkId)) {
        this.report(`${id} gets a backend without an address of each family`);
      }
    }
    for (const text of unused) this.report(`${text} is held, but not in the service's record`);
    this.checkPorts();
  }

  private checkPorts(): void {
    const owners = new Map<string, string>();
    for (const { id, published } of this.committed.state.publishedServices()) {
      for (const port of published?.ports.flatMap(portKeys) ?? []) {
        if (owners.has(port)) this.report(`${owners.get(port)} and ${id} have port ${port}`);
        owners.set(port, id);
      }
    }
  }

  private familiesOf(networkId: string): number {
    const network = this.committed.state.network(networkId);
    if (network?.services !== 'vip') return 0;
    return new Set(network.subnets.map(({ cidr }) => cidr.includes(':'))).size;
  }

  private report(message: string): void {
    this.violations.report('P1', `service ${message}`);
  }
}
