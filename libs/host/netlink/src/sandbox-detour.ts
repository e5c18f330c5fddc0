// Leads the IPv4 connections that a container opens through another gateway than that of its
// default route. The main table stays as it is, because Docker changes it whenever it connects a
// network. In the words of `ip rule`, with the gateway in table 83:
//
//   32761: from all lookup main suppress_prefixlength 0
//   32762: from 0.0.0.0 ipproto udp sport PUBLISHED lookup main
//   32763: from 0.0.0.0 lookup 83
//   32764: from OWN-ADDRESS lookup 83
//
// A new connection has no source address yet, and a reply of TCP has one. A reply of UDP has none
// if its socket listens on all addresses, so only its port tells it from a new flow.

import { constants } from 'node:os';
import { routeProtocol } from '@skein/kernel';
import {
  AF,
  attribute,
  Attributes,
  ipAttribute,
  NLM_F,
  struct,
  u32,
  u8,
  type Request,
} from './codec';
import type { OpenNamespace } from './open-namespace';
import {
  getRoutes,
  getRules,
  parseRoute,
  RT_TABLE_MAIN,
  RTA,
  RTM,
  rtmsgBytes,
} from './route-messages';

export interface Detour {
  /** The index of the link to the gateway, and the sandbox's address there. */
  readonly link: number;
  readonly source: string;
  readonly gateway: string;
  /** The UDP ports at which the container is reached through its default route. */
  readonly udpPorts: readonly (readonly [first: number, last: number])[];
}

// From linux/fib_rules.h and rtnetlink.h.
const FRA = {
  SRC: 2,
  PRIORITY: 6,
  SUPPRESS_PREFIXLEN: 14,
  PROTOCOL: 21,
  IP_PROTO: 22,
  SPORT_RANGE: 23,
};
const FR_ACT_TO_TBL = 1;
const RTN_UNICAST = 1;
const IPPROTO_UDP = 17;
/** The agent would remove a route with Skein's own protocol number, since no feature wants it. */
const RTPROT_STATIC = 4;
/** The kernel refuses a rule for the port 65535. */
const highestPort = 65_534;
const { EEXIST, ENOENT } = constants.errno;

const detourTable = 83;
const priorities = { specific: 32_761, published: 32_762, unbound: 32_763, bound: 32_764 };
const noAddress = '0.0.0.0';

/** Returns the indexes of the links with an IPv4 default route in the main table. */
export function defaultLinksOf({ socket }: OpenNamespace): number[] {
  return socket
    .listNow(getRoutes, parseRoute)
    .flatMap(({ route, index }) => (route.prefix === '0.0.0.0/0' ? index : []));
}

/** Without a detour, new connections use the default route again, and open ones keep their path. */
export function setDetour({ socket }: OpenNamespace, detour: Detour | undefined): void {
  const unbound = rule(priorities.unbound, detourTable, noAddress);
  if (detour === undefined) return socket.run(removal(unbound));
  const { link, source, gateway, udpPorts } = detour;
  const route = [
    Buffer.of(AF.INET, 0, 0, 0, detourTable, RTPROT_STATIC, 0, RTN_UNICAST, 0, 0, 0, 0),
    u32(RTA.OIF, link),
    ipAttribute(RTA.GATEWAY, gateway),
  ];
  const formerSources = socket
    .listNow(getRules, (body) => {
      const found = new Attributes(body, rtmsgBytes);
      return found.number(FRA.PRIORITY) === priorities.bound ? found.ip(FRA.SRC) : undefined;
    })
    .filter((address) => address !== source);
  socket.run(
    { type: RTM.NEWROUTE, flags: NLM_F.CREATE | NLM_F.REPLACE, parts: route },
    rule(priorities.specific, RT_TABLE_MAIN, undefined, u32(FRA.SUPPRESS_PREFIXLEN, 0)),
    ...udpPorts.map((range) => {
      const ports = struct(...range.map((port) => [2, Math.min(port, highestPort)] as const));
      const match = [u8(FRA.IP_PROTO, IPPROTO_UDP), attribute(FRA.SPORT_RANGE, ports)];
      return rule(priorities.published, RT_TABLE_MAIN, noAddress, ...match);
    }),
    ...formerSources.map((address) => removal(rule(priorities.bound, detourTable, address))),
    rule(priorities.bound, detourTable, source),
    unbound,
  );
}

function rule(
  priority: number,
  table: number,
  source: string | undefined,
  ...more: Buffer[]
): Request {
  const sourceBits = source === undefined ? 0 : 32;
  const parts = [
    Buffer.of(AF.INET, 0, sourceBits, 0, table, 0, 0, FR_ACT_TO_TBL, 0, 0, 0, 0),
    u32(FRA.PRIORITY, priority),
    u8(FRA.PROTOCOL, routeProtocol),
    ...(source === undefined ? [] : [ipAttribute(FRA.SRC, source)]),
    ...more,
  ];
  return { type: RTM.NEWRULE, flags: NLM_F.CREATE | NLM_F.EXCL, parts, tolerates: [EEXIST] };
}

function removal({ parts }: Request): Request {
  return { type: RTM.DELRULE, parts, tolerates: [ENOENT] };
}
