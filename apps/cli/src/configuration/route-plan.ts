// Plans the changes of a network's routes. Pure.

import type { NetworkChange } from '@skein/contracts';
import { egressRouteText, leavesOutSenders, type EgressRoute } from '@skein/share';
import type { Route, Routes } from './file-format';
import { differences, type Change } from './step';

const egressIn = (route: Route | undefined): EgressRoute | undefined =>
  typeof route === 'object' ? route : undefined;
const endpointIn = (route: Route | undefined): string | undefined =>
  typeof route === 'string' ? route : undefined;

export const hasEgressRoute = (routes: Routes = {}): boolean =>
  Object.values(routes).some(egressIn);

export function routeChanges(has: Routes, wanted: Routes): Change[] {
  const textsOf = (routes: Routes) =>
    Object.fromEntries(
      Object.entries(routes).map(([prefix, route]) => [
        prefix,
        typeof route === 'string' ? route : egressRouteText(route),
      ]),
    );
  return differences('route', textsOf(has), textsOf(wanted)).map((change) => {
    const former = egressIn(has[change.name]);
    const isOpening = former && leavesOutSenders(former, egressIn(wanted[change.name]));
    return isOpening ? { ...change, opens: true } : change;
  });
}

/**
 * Returns the request that makes the change. A route through egress hosts comes before the rules
 * open anything, and goes last. But it needs outbound traffic, so it comes and goes with that.
 */
export function groupOfRoute(
  { name, to, opens }: Change,
  wanted: Routes,
  outbound: Change | undefined,
): 'closing' | 'egress' | 'opening' {
  if (opens === true) return outbound?.to === false ? 'closing' : 'opening';
  if (egressIn(wanted[name])) return outbound?.to === true ? 'opening' : 'egress';
  return to === undefined ? 'closing' : 'opening';
}

export function routePatch(changes: readonly Change[], has: Routes, wanted: Routes): NetworkChange {
  const prefixes = changes.flatMap(({ kind, name }) => (kind === 'route' ? name : []));
  const patchOf = <Value>(valueIn: (route: Route | undefined) => Value | undefined) => {
    const entries = prefixes
      .filter((prefix) => valueIn(wanted[prefix]) ?? valueIn(has[prefix]))
      .map((prefix) => [prefix, valueIn(wanted[prefix]) ?? null] as const);
    return entries.length === 0 ? undefined : Object.fromEntries(entries);
  };
  const routes = patchOf(endpointIn);
  const egressRoutes = patchOf(egressIn);
  return { ...(routes && { routes }), ...(egressRoutes && { egressRoutes }) };
}
