// After faults have stopped, a host's kernel leads each service address and each of its published ports to exactly the service's backends,
// and accepts no other port. In a network without its endpoints it knows only those backends (P5). Expectations come from the records, not
// from the share.

import { hostNetns } from '@skein/kernel';
import type { PublishedPort } from '@skein/share';
import { familyOfAddress, targetsIn } from '@skein/dataplane';
import { bare, type CommittedHistory } from '../committed';
import { netnsPrefix, type Host } from '../host';

type Balancer = Pick<Host, 'id' | 'kernel' | 'labels'>;

/** Each port of a range as the kernel names it: the protocol's number, and the port. */
export function portKeys({ protocol, port, count = 1 }: PublishedPort): string[] {
  return Array.from({ length: count }, (_, at) => `${protocol === 'tcp' ? 6 : 17} . ${port + at}`);
}

/** What is wrong. All hosts must be up, so that every backend serves. */
export function misbalanced(host: Balancer, { state }: CommittedHistory): string[] {
  const wrong: string[] = [];
  const entries = entriesOn(host);
  for (const { id: networkId, vni, subnets } of state.networks()) {
    const netns = `${netnsPrefix}${vni}`;
    const objects = host.kernel.objectsIn(netns);
    const endpoints = [...state.endpointsOf(networkId).values()];
    const isMember = endpoints.some((each) => each.host === host.id);
    const families = new Set(subnets.map(({ cidr }) => familyOfAddress(cidr)));
    const needed = new Set<string>();
    for (const [name, { record, published }] of state.servicesOf(networkId)) {
      const backends = endpoints
        .filter(({ service }) => service === name)
        .flatMap(({ addresses }) => addresses.map(bare));
      const ports = (published?.ports ?? [])
        .filter(({ hosts }) => hosts === undefined || hosts['zone'] === host.labels['zone'])
        .flatMap(portKeys);
      if (ports.length > 0) for (const address of backends) needed.add(address);
      const addresses = isMember ? [...(record?.addresses ?? [])] : [];
      for (const port of [...families].flatMap((family) => ports.map((p) => `${family} ${p}`))) {
        const entry = entries.get(port);
        entries.delete(port);
        if (entry === undefined) wrong.push(`does not accept ${port}`);
        else addresses.push(entry);
      }
      const targets = targetsIn(objects, addresses);
      for (const address of addresses) {
        const wanted = backends.filter((b) => familyOfAddress(b) === familyOfAddress(address));
        const found = [...(targets.get(address) ?? ['nowhere'])].sort().join();
        if (found !== wanted.sort().join())
          wrong.push(`leads ${address} of ${networkId}/${name} to [${found}], not [${wanted}]`);
      }
    }
    for (const row of isMember ? [] : host.kernel.all(netns, 'neighbor')) {
      // Only the rows of endpoints have no purpose.
      if (row.purpose === undefined && !needed.has(row.address))
        wrong.push(`knows ${row.address} of ${networkId}, which it does not need`);
    }
  }
  for (const port of entries.keys()) wrong.push(`accepts ${port}, which no service has there`);
  return wrong.map((text) => `${host.id} ${text}`);
}

/** The entry address of each port that the host accepts, by family and port. */
function entriesOn({ kernel }: Balancer): Map<string, string> {
  return new Map(
    kernel.all(hostNetns, 'element').flatMap(({ set, key, value = '' }) => {
      const family = /^sk-any-(\w+)-address$/.exec(set)?.[1];
      return family === undefined ? [] : [[`${family} ${key}`, value]];
    }),
  );
}
