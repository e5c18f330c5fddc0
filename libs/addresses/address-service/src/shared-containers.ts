// Networks that share a container. Inside the container their subnets must not overlap, even if the networks allow overlaps.

import { keys, type EndpointRecord, type NetworkRecord, type SubnetTable } from '@skein/contracts';
import { cidr, overlaps, parseCidr } from '@skein/ip';
import type { SharedContainers } from '@skein/ipam';
import { parseValue, readAll, type CallOptions, type Store } from '@skein/store-client';

/** Checks the networks that already have a part of the subnet. Other networks may share containers with this one. */
export async function findSharedContainers(
  { id, allowOverlap }: NetworkRecord,
  subnet: string,
  { subnets }: SubnetTable,
  { store, options }: { readonly store: Store; readonly options: CallOptions },
): Promise<SharedContainers | undefined> {
  const wanted = parseCidr(subnet);
  // Without `allowOverlap`, an overlapping subnet is refused anyway.
  if (allowOverlap !== true || !wanted.ok) return undefined;
  const overlapping = subnets.filter(
    (row) => row.networkId !== id && overlaps(cidr(row.cidr), wanted.value),
  );
  if (overlapping.length === 0) return undefined;
  const sandboxesOf = async (networkId: string, revision?: number) => {
    const at = revision === undefined ? {} : { revision };
    const read = await readAll(store, { prefix: keys.endpoints(networkId), ...at }, options);
    const records = read.kvs.map((kv) => parseValue<EndpointRecord>(kv));
    const sandboxes = records.flatMap(({ host, sandbox }) =>
      sandbox === undefined ? [] : `${host} ${sandbox.netns}`,
    );
    return { sandboxes: new Set(sandboxes), revision: read.revision };
  };
  const { sandboxes: own, revision } = await sandboxesOf(id);
  const others = [...new Set(overlapping.map(({ networkId }) => networkId))];
  const sharing = new Set<string>();
  for (const other of others) {
    const { sandboxes } = await sandboxesOf(other, revision);
    if ([...sandboxes].some((sandbox) => own.has(sandbox))) sharing.add(other);
  }
  return { networkIds: sharing, checked: [id, ...others], revision };
}
