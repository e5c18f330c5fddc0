// Checks the egress routes in a change of a network, and gives their hosts by id.

import { featureMissing, needOf, SkeinError, type NetworkChange } from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import { lackedForEgress, parseEgressRoute, routePrefixOf } from '@skein/share';
import type { NetworkEntry } from '../state/entries';
import type { FreshView } from '../state/fresh-view';

type Routes = NonNullable<NetworkChange['egressRoutes']>;

const field = 'egressRoutes';

export async function checkedEgressRoutes(
  view: FreshView,
  network: NetworkEntry,
  routes: Routes,
  { deadline }: RequestContext,
): Promise<Routes> {
  const idOf = async (reference: string): Promise<string> => {
    const host = await view.findHost(reference, deadline).catch((thrown: unknown) => {
      const { code, message, facts } = SkeinError.from(thrown);
      throw new SkeinError(code, message, { field, facts });
    });
    const [lacked] = lackedForEgress(host, network);
    if (lacked !== undefined) throw featureMissing(network, needOf(lacked), [host], field);
    return host.id;
  };
  const checked: Routes = {};
  for (const [text, given] of Object.entries(routes)) {
    const prefix = routePrefixOf(text);
    const route = given && parseEgressRoute(prefix, given);
    checked[prefix] = route && { ...route, hosts: await Promise.all(route.hosts.map(idOf)) };
  }
  return checked;
}
