// Routes through egress hosts as people read them.

import { shellCommand } from '@skein/basics';
import type { EgressRoute } from './egress-routes';

/** Returns the options of `skein network route add` that make this route. */
export function egressRouteText({ hosts, from = [], source }: EgressRoute): string {
  return [
    `--via-hosts ${hosts.join()}`,
    ...from.map((key) => shellCommand`--from ${key}`),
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
