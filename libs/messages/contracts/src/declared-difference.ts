// Compares an existing network with what an engine declares. What the engine leaves out may have any value. Pure.

import { SkeinError } from '@skein/errors';
import { address, cidr, cidrText, formatAddress } from '@skein/ip';
import { dockerNetworkLabel, optionsOff, updateFlagOf } from '@skein/share';
import type { NetworkSpec } from './ipam';
import type { EnrolledNetwork } from './own-endpoints';

const compared = [...Object.keys(optionsOff), 'mtu', 'vni'] as (keyof typeof optionsOff)[];

/** Throws `network_differs`, or `network_name_taken` if two names of Docker give the same name. */
export function demandAsDeclared(
  network: EnrolledNetwork,
  spec: NetworkSpec,
  hasPorts: boolean,
): void {
  const { name } = network;
  const [owner, asking] = [network.labels[dockerNetworkLabel], spec.labels[dockerNetworkLabel]];
  if (owner !== undefined && asking !== undefined && owner !== asking) {
    const message = `Network '${name}' belongs to Docker's network '${owner}', not '${asking}': choose another name`;
    throw new SkeinError('network_name_taken', message, { field: 'network.name', facts: { name } });
  }
  const subnets = network.subnets.map((each) => each.cidr);
  const differs = (what: string, field: string, asked: unknown, flag?: string): SkeinError => {
    const advice =
      flag === undefined
        ? `declare it alike on all hosts, or remove it from all of them first, and then run 'skein network delete ${name}' if it stays`
        : `to change that on all hosts, run: skein network update ${name} ${flag}`;
    return new SkeinError('network_differs', `Network '${name}' has ${what}: ${advice}`, {
      field: `network.${field}`,
      facts: { network: name, subnets, asked: String(asked) },
    });
  };
  for (const { cidr: text, gateway, reserved = {} } of spec.subnets ?? []) {
    const subnet = network.subnets.find((each) => each.cidr === cidrText(cidr(text)));
    if (subnet === undefined) throw differs(`${subnets.join(', ')}, not ${text}`, 'subnets', text);
    if (gateway !== undefined && canonical(gateway) !== subnet.gateway)
      throw differs(`the gateway ${subnet.gateway}, not ${gateway}`, 'subnets', gateway);
    const kept = Object.values(subnet.reserved);
    const free = Object.values(reserved).find((each) => !kept.includes(canonical(each)));
    if (free !== undefined) throw differs(`not reserved ${free}`, 'subnets', free);
  }
  // The engine would take the internet from its own containers, and the network's ports would stay open. A network of an operator
  // may have internal objects beside others.
  if (
    spec.internal &&
    !network.internal &&
    asking !== undefined &&
    (owner !== undefined || hasPorts)
  )
    throw differs('internal false, not true', 'internal', true);
  for (const family of spec.families ?? []) {
    if (!subnets.some((each) => each.includes(':') === (family === 'ipv6')))
      throw differs(`no ${family} subnet`, 'families', family);
  }
  for (const option of compared) {
    const [has = optionsOff[option] ?? 'auto', asked] = [network[option], spec[option]];
    if (asked === undefined || asked === has) continue;
    const flag = (option as string) === 'vni' ? undefined : updateFlagOf(option, asked);
    throw differs(`${option} ${has === '' ? 'empty' : has}, not ${asked}`, option, asked, flag);
  }
}

function canonical(text: string): string {
  return formatAddress(address(text));
}
