// Compares the services of a network with its addresses: each address of a service must be held for it, and each that is held for a service
// must be in its record (P1). The network's actor repairs both. Pure functions.

import { keys, type NetworkRecord } from '@skein/contracts';
import { address, sortableAddress } from '@skein/ip';
import { hasServiceAddresses, serviceNamesOf } from '@skein/share';
import type { AuditedNetwork } from './audit-state';
import { absent, evidenceOf, type Finding, type Repair, type Row } from './finding';

export function serviceFindings(network: AuditedNetwork, owner: Row<NetworkRecord>): Finding[] {
  const isVip = hasServiceAddresses(owner.record);
  return [...(isVip ? lacking(network, owner) : []), ...unused(network, owner)];
}

function lacking(network: AuditedNetwork, owner: Row<NetworkRecord>): Finding[] {
  const { networkId, services, endpoints } = network;
  const implied = [...endpoints.values()].flatMap(({ record }) => serviceNamesOf(record));
  const families = new Set(owner.record.subnets.map(({ cidr }) => familyOf(cidr)));
  const findings: Finding[] = [];
  for (const name of new Set([...services.keys(), ...implied])) {
    const service = services.get(name);
    if (owner.record.services === 'auto' && service?.record.keepsAddress !== true) continue;
    for (const family of families) {
      const text = service?.record.addresses?.find((each) => familyOf(each) === family);
      const row = text && network.addresses.get(sortableAddress(address(text)));
      const held = row && row.record.state === 'held' ? row.record : undefined;
      if (held?.service === name) continue;
      const holder = held && `held by ${held.endpointId ?? held.reservedAs}`;
      const message =
        text === undefined
          ? `service ${name} has no ${family} address`
          : `service ${name} has ${text}, which is ${holder ?? 'not allocated'}`;
      const does = `allocates ${text === undefined || held ? 'a new address' : text} to service ${name}`;
      const evidence = evidenceOf(owner, service, row || undefined);
      const kind = 'service_without_address';
      findings.push({
        kind,
        networkId,
        subject: name,
        message,
        evidence,
        repair: settle(name, does),
      });
    }
  }
  return findings;
}

function unused(network: AuditedNetwork, owner: Row<NetworkRecord>): Finding[] {
  const { networkId, addresses, services } = network;
  const isVip = hasServiceAddresses(owner.record);
  return [...addresses.values()].flatMap((row): Finding[] => {
    const { state, service: name, address: subject } = row.record;
    if (state !== 'held' || name === undefined) return [];
    const service = services.get(name);
    if (isVip && service?.record.addresses?.includes(subject) === true) return [];
    const reason = isVip ? 'which does not have it' : 'but the network has no service addresses';
    const message = `${subject} is held by service ${name}, ${reason}`;
    const repair = settle(name, `releases ${subject}, unless service ${name} needs it`);
    const evidence = evidenceOf(owner, row, service);
    return [{ kind: 'address_without_service', networkId, subject, message, evidence, repair }];
  });
}

function settle(name: string, does: string): Repair {
  return { does, compare: [absent(keys.restored)], success: [], settles: name };
}

function familyOf(text: string): string {
  return text.includes(':') ? 'IPv6' : 'IPv4';
}
