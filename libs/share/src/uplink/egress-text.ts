// Routes through egress hosts as people read them.

import { cidr } from '@skein/ip';
import type { EgressRoute, WithEgress } from './egress-routes';

/** Returns the options of `skein network route add` that make this route. */
export function egressRouteText({ hosts, from = [], source }: EgressRoute): string {
  return [
    `--via-hosts ${hosts.join()}`,
    ...from.map((key) => `--from ${key}`),
    ...(source === undefined ? [] : [`--source ${source}`]),
  ].join(' ');
}

/** Returns the words that follow a route's prefix in a sentence. */
export function egressSentence({ hosts, from, source }: EgressRoute): string {
  return [
    ...(from ? [`from ${from.join(', ')}`] : []),
    `leaves through ${hosts.join(' or ')}`,
    ...(source ? [`as ${source}`] : []),
  ].join(' ');
}

/** Tells of a family that has no default route through egress hosts, while the other has one. */
export function openFamilyTexts(
  network: WithEgress & { readonly name: string; readonly subnets: readonly { cidr: string }[] },
): string[] {
  const { name, subnets, egressRoutes = {} } = network;
  const families = [
    { family: 'IPv4', own: '0.0.0.0/0', other: '::/0' },
    { family: 'IPv6', own: '::/0', other: '0.0.0.0/0' },
  ];
  return families.flatMap(({ family, own, other }) => {
    const route = egressRoutes[other];
    const isUsed = subnets.some((subnet) => cidr(subnet.cidr).family === cidr(own).family);
    if (route === undefined || own in egressRoutes || !isUsed) return [];
    const command = `skein network route add ${name} ${own} ${egressRouteText({ ...route, source: undefined })}`;
    return `The ${family} traffic of ${name} still leaves through each container's own host: run \`${command}\``;
  });
}
