// skein network route …

import type { NetworkView } from '@skein/contracts';
import { colors } from '@skein/cli-output';
import { SkeinError } from '@skein/errors';
import { routePrefixOf } from '@skein/share';
import type { Session } from '../framework/session';
import { programmedText } from '../output/texts';
import { change } from './network';

export async function add(
  session: Session,
  network: string,
  prefix: string,
  { via, wait }: { via: string; wait?: number },
) {
  const made = await change(session, network, { routes: { [prefix]: via } }, wait);
  const text = `${routePrefixOf(prefix)} goes through ${via}`;
  session.out.show(made, () => `${text}, programmed ${programmedText(made.behind)}`);
}

export async function list({ api, out }: Session, network: string) {
  const routes = routesOf(await api.get('/v1/networks/{network}', { network }));
  out.show({ routes }, () =>
    out.table(
      ['prefix', 'via', 'address'],
      routes.map(({ prefix, via, address }) => [
        prefix,
        via,
        address ?? colors.yellow('none: not attached'),
      ]),
      `no routes; add one with \`skein network route add ${network} <prefix> --via <endpoint>\``,
    ),
  );
}

export async function remove(
  session: Session,
  network: string,
  given: string,
  { wait }: { wait?: number },
) {
  const prefix = routePrefixOf(given);
  const { routes = {} } = await session.api.get('/v1/networks/{network}', { network });
  if (routes[prefix] === undefined) {
    const message = `Network ${network} has no route to ${prefix}: see \`skein network route list ${network}\``;
    throw new SkeinError('invalid_request', message);
  }
  const made = await change(session, network, { routes: { [prefix]: null } }, wait);
  session.out.show(
    made,
    () => `deleted the route to ${prefix}, programmed ${programmedText(made.behind)}`,
  );
}

function routesOf({ routes = {}, routeGateways = {} }: NetworkView) {
  return Object.entries(routes).map(([prefix, via]) => ({
    prefix,
    via,
    address: routeGateways[prefix],
  }));
}
