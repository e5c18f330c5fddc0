// Gives a container Skein's default route in place of that of Docker's bridge. Pure.
//
// Skein's route has a higher metric than Docker's, so that Docker can add its own at any time. Like
// Docker, Skein sets the route only when the gateway changes. So a route that a program has deleted
// stays away. The alias of Docker's interface notes the gateways that Skein has set.

import { constants } from 'node:os';
import { AF, familyOf, NLM_F, u32, type Request } from './codec';
import {
  routeBuffers,
  RT_SCOPE,
  RT_TABLE_MAIN,
  RTA,
  RTM,
  RTPROT_BOOT,
  type FoundRoute,
} from './route-messages';

/** The metrics are those that the kernel gives to Docker's default routes. */
export const families = [
  { number: AF.INET, prefix: '0.0.0.0/0', metric: 0 },
  { number: AF.INET6, prefix: '::/0', metric: 1_024 },
] as const;
type Family = (typeof families)[number];

export interface NextHop {
  readonly link: number;
  readonly gateway: string;
}

/** Each list has at most one item of each family, except `known`. */
export interface Gateways {
  /** Those on Docker's bridge. */
  readonly docker: readonly NextHop[];
  /** Those of Skein that the container should use, and those that it has been given before. */
  readonly wanted: readonly NextHop[];
  readonly noted: readonly string[];
  /** Those of all its networks in Skein. */
  readonly known: readonly string[];
  /** Whether a link leads to another network of Docker. */
  readonly isOtherNetwork: (link: number) => boolean;
}

const noteStart = 'replaced by Skein: default via ';

export function noteOf(gateways: readonly string[]): string {
  return gateways.length === 0 ? '' : `${noteStart}${gateways.join(' ')}`;
}

export function gatewaysIn(alias: string): string[] {
  return alias.startsWith(noteStart) ? alias.slice(noteStart.length).split(' ') : [];
}

export function isDefaultRoute({ table, route }: FoundRoute): boolean {
  return table === RT_TABLE_MAIN && route.prefix.endsWith('/0');
}

export function leadsTo({ index, route }: FoundRoute, hop: NextHop | undefined): boolean {
  return index === hop?.link && route.gateway === hop.gateway;
}

/** Returns the requests that give each family its wanted default route, or else Docker's. */
export function routeRequests(routes: readonly FoundRoute[], gateways: Gateways): Request[] {
  return families.flatMap((family) => {
    const isOfFamily = ({ gateway }: NextHop): boolean => familyOf(gateway) === family.number;
    const [docker, wanted] = [gateways.docker.find(isOfFamily), gateways.wanted.find(isOfFamily)];
    const ofSkein = [...gateways.noted, ...gateways.known];
    const defaults = routes.filter(
      (found) => isDefaultRoute(found) && found.route.prefix === family.prefix,
    );
    const own = defaults.filter(
      ({ metric, route }) => metric === family.metric + 1 && ofSkein.includes(route.gateway ?? ''),
    );
    const ofDocker = defaults.filter((found) => leadsTo(found, docker));
    // On a bridge, `ip route replace default` leaves no route that a VPN could fall back to.
    const others = defaults.filter(
      (found) => found.metric <= family.metric && !ofDocker.includes(found),
    );
    // Docker before 25 also routes through an internal bridge. When that is disconnected, it cannot
    // set its route on the interface that is down, so Skein's must still be there.
    const isPassing = wanted && others.every(({ index }) => gateways.isOtherNetwork(index));
    if (others.length > 0 && !isPassing) return own.map(removeRoute);
    if (wanted === undefined) {
      const given = own.filter(({ route }) => gateways.noted.includes(route.gateway ?? ''));
      const restored = docker && given.length > 0 ? [addRoute(family, docker, family.metric)] : [];
      return [...restored, ...given.map(removeRoute)];
    }
    const isDue = ofDocker.length > 0 || !gateways.noted.includes(wanted.gateway);
    const added = isDue ? [addRoute(family, wanted, family.metric + 1)] : [];
    return [...added, ...ofDocker.map(removeRoute)];
  });
}

/** The protocol is not Skein's, since the agent removes such routes if no feature wants them. */
function addRoute({ prefix }: Family, { link, gateway }: NextHop, metric: number): Request {
  const buffers = routeBuffers(link, { prefix, gateway }, RTPROT_BOOT, RT_SCOPE.UNIVERSE);
  return {
    type: RTM.NEWROUTE,
    flags: NLM_F.CREATE | NLM_F.REPLACE,
    buffers: [...buffers, u32(RTA.PRIORITY, metric)],
    label: `route add ${prefix}`,
  };
}

function removeRoute({ index, metric, route }: FoundRoute): Request {
  const buffers = [...routeBuffers(index, route, 0, RT_SCOPE.NOWHERE), u32(RTA.PRIORITY, metric)];
  return { type: RTM.DELROUTE, buffers, tolerates: [constants.errno.ESRCH] };
}
