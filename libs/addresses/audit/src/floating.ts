// Compares the floating addresses of a network with the endpoints that are allowed them (P1). Pure.

import { address, parseAddress, sortableAddress } from '@skein/ip';
import { floatingAddressesOf } from '@skein/share';
import type { AuditedNetwork } from './audit-state';
import { evidenceOf, unchanged, type Finding } from './finding';

export function floatingFindings(network: AuditedNetwork): Finding[] {
  return [...notHeld(network), ...withoutEndpoint(network)];
}

function notHeld({ networkId, record, endpoints, addresses }: AuditedNetwork): Finding[] {
  return [...endpoints.values()].flatMap((endpoint) =>
    floatingAddressesOf(endpoint.record).flatMap((subject): Finding[] => {
      const { id, name, allowedAddresses = [] } = endpoint.record;
      const row = parseAddress(subject).ok
        ? addresses.get(sortableAddress(address(subject)))
        : undefined;
      if (row?.record.floating?.includes(id) === true) return [];
      const isTaken = row?.record.state === 'held' && row.record.floating === undefined;
      const kind = isTaken ? 'address_held_by_other' : 'endpoint_without_address';
      // The command replaces the whole list.
      const others = allowedAddresses.filter((allowed) => allowed !== subject);
      const flags = others.map((allowed) => `--allow-address ${allowed}`).join(' ');
      const command = `skein endpoint update ${record?.record.name ?? networkId} ${name} ${flags || '--no-allow-address'}`;
      const message = `endpoint ${name} is allowed ${subject}, which is not held for it: withdraw it with \`${command}\``;
      return [{ kind, networkId, subject, message, evidence: evidenceOf(endpoint, row) }];
    }),
  );
}

/** An earlier release frees the addresses of a detached endpoint, but leaves it in its groups. */
function withoutEndpoint({ networkId, endpoints, addresses }: AuditedNetwork): Finding[] {
  const groups = [...addresses.values()].filter(({ record }) => record.floating !== undefined);
  if (groups.length === 0) return [];
  const held = [...addresses.values()].filter(({ record }) => record.state === 'held');
  const holders = new Set(held.map(({ record }) => record.endpointId));
  return groups.flatMap((row) => {
    const { address: subject, floating = [] } = row.record;
    const gone = floating.filter((id) => !endpoints.has(id) && !holders.has(id));
    return gone.map((id): Finding => {
      const does = `takes endpoint ${id} out of the group of ${subject}`;
      const repair = { does, compare: [unchanged(row)], success: [], releases: id };
      const message = `the floating address ${subject} is held for endpoint ${id}, which does not exist`;
      const evidence = [...evidenceOf(row), id];
      return { kind: 'address_without_endpoint', networkId, subject, message, evidence, repair };
    });
  });
}
