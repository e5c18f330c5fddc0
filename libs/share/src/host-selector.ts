// Decides which hosts' container engines may use a network, and which may run a service.

import type { HostFact, NetworkFact } from './facts';
import { hostLabel, isTrustedKey } from './host-labels';

/** Label of a network that selects hosts: `key=value` or `key`, separated by commas. All must match. */
export const hostsLabel = 'hosts';

type Network = Pick<NetworkFact, 'labels'>;
type Host = Pick<HostFact, 'labels' | 'trustedLabels'>;

export function isChosen(network: Network, host: Host): boolean {
  return termsOf(network).every((term) => matches(term, host));
}

export function demandsTrust(network: Network): boolean {
  return termsOf(network).some(isTrustedKey);
}

/** Returns the names of the labels that the network demands, such as `trusted:zone`. */
export function demandedKeysOf(network: Network): string[] {
  return termsOf(network).map((term) => term.replace(/=.*/s, ''));
}

/** Whether the host has the trusted labels that the network demands. Only those protect it. */
export function isTrusted(network: Network, host: Host): boolean {
  return termsOf(network).every((term) => !isTrustedKey(term) || matches(term, host));
}

/** Takes the value of the label `skein.hosts`: the names of hosts, or a selector. */
export function isAdmittedBy(hosts: string, host: Host & Pick<HostFact, 'id' | 'name'>): boolean {
  const names = hosts.toLowerCase().split(/[\s,]+/);
  const isNamed = [host.id, host.name].some((own) => own && names.includes(own.toLowerCase()));
  return isNamed || isChosen({ labels: { [hostsLabel]: hosts } }, host);
}

function termsOf({ labels }: Network): string[] {
  return labels?.[hostsLabel]?.split(',').map((term) => term.trim()) ?? [];
}

function matches(term: string, host: Host): boolean {
  const [key = '', ...value] = term.split('=');
  const found = hostLabel(host, key);
  return found !== undefined && (value.length === 0 || found === value.join('='));
}
