// Asks the kernel how a sandbox would reach the outside. Unlike a list of routes, the answer respects metrics, rules and other tables.
// The numbers are from linux/rtnetlink.h.

import { constants } from 'node:os';
import { Attributes, familyOf, ipAttribute, type Request } from './codec';
import { inspect } from './inspect';

const RTM_GETROUTE = 26;
const RTA = { DST: 1, OIF: 4 };
const rtmsgBytes = 12;
const { EACCES, EHOSTUNREACH, EINVAL, ENETUNREACH, EOPNOTSUPP } = constants.errno;

/** No site has a route of its own for these (RFC 7600, RFC 5180). Nothing is sent to them. */
const outside = { ipv4: '192.0.0.8', ipv6: '2001:2::1' } as const;

/** The families whose default route uses the interface with this MAC. Null if there is no network namespace at this path. */
export function defaultRoutesOf(sandbox: string, mac: string): Promise<('ipv4' | 'ipv6')[] | null> {
  return inspect(sandbox, async (namespace) =>
    (['ipv4', 'ipv6'] as const).filter((family) => {
      const index = namespace.socket.get(routeTo(outside[family]), (body) =>
        new Attributes(body, rtmsgBytes).number(RTA.OIF),
      );
      return index !== undefined && namespace.link(index)?.mac === mac;
    }),
  );
}

function routeTo(address: string): Request {
  const rtmsg = Buffer.alloc(rtmsgBytes);
  rtmsg.set([familyOf(address), address.includes(':') ? 128 : 32]);
  const tolerates = [EACCES, EHOSTUNREACH, EINVAL, ENETUNREACH, EOPNOTSUPP];
  return { type: RTM_GETROUTE, parts: [rtmsg, ipAttribute(RTA.DST, address)], tolerates };
}
