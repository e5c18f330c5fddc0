// Asks the kernel how a sandbox would reach the outside. Unlike a list of routes, the answer respects metrics, rules and other tables.

import { inspect } from './inspect';
import { getRouteTo, parseRouteTo } from './route-messages';

/** No site has a route of its own for these (RFC 7600, RFC 5180). Nothing is sent to them. */
const outside = { ipv4: '192.0.0.8', ipv6: '2001:2::1' } as const;

/** The families whose default route uses the interface with this MAC. Null if there is no network namespace at this path. */
export function defaultRoutesOf(sandbox: string, mac: string): Promise<('ipv4' | 'ipv6')[] | null> {
  return inspect(sandbox, async (namespace) =>
    (['ipv4', 'ipv6'] as const).filter((family) => {
      const index = namespace.socket.get(getRouteTo(outside[family]), parseRouteTo)?.index;
      return index !== undefined && namespace.link(index)?.mac === mac;
    }),
  );
}
