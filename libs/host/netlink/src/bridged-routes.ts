// Gives a container Skein's default route in place of that of Docker's bridge.
// In the words of `ip`:
//
//   default via SKEIN-GATEWAY dev eth0 metric 1
//   default via SKEIN-GATEWAY dev eth0 table 83     records that Skein has set the route above
//   default via DOCKER-GATEWAY dev eth1 table 84    moved from the main table, like the next one
//   DOCKER-SUBNET dev eth1 table 84
//   from all fwmark 0x10000000/0x10000000 lookup 84     for the replies of mapped ports
//
// Skein's route has a higher metric than Docker's, so that Docker can add its own at any time. The
// record tells a route that a program has deleted, as a VPN client does, from one that was never
// set or has gone with its link. A deleted route is not set again.

import { constants } from 'node:os';
import { address as addressOf, cidrAround, cidrText } from '@skein/ip';
import { routeProtocol } from '@skein/kernel';
import { split, type FoundAddress } from './address-messages';
import { AF, Attributes, familyOf, NLM_F, u32, u8, type Request } from './codec';
import {
  FR_ACT_TO_TBL,
  FRA,
  routeParts,
  RT_SCOPE,
  RT_TABLE_MAIN,
  RTA,
  RTM,
  rtmsgBytes,
  RTPROT_BOOT,
  RTPROT_KERNEL,
  type FoundRoute,
} from './route-messages';

export const replyMark = 0x1000_0000;
/** Release 0.4.0 has routed by this table, and has left the same route in it. */
const recordTable = 83;
const replyTable = 84;
const mainRulePriority = 32_766;
const { EEXIST, ENOENT, ESRCH } = constants.errno;

export interface Family {
  readonly number: number;
  readonly defaultPrefix: string;
  /** Those that the kernel gives to Docker's routes. */
  readonly metrics: { readonly default: number; readonly subnet: number };
}

export const families: readonly Family[] = [
  { number: AF.INET, defaultPrefix: '0.0.0.0/0', metrics: { default: 0, subnet: 0 } },
  { number: AF.INET6, defaultPrefix: '::/0', metrics: { default: 1_024, subnet: 256 } },
];

export interface NextHop {
  readonly link: number;
  readonly gateway: string;
}

/** The container's end of Docker's bridge, once Docker has given it a default route. */
export interface BridgeEnd extends NextHop {
  readonly address: string;
  readonly subnet: string;
  /** Its default route is in the main table. */
  readonly isDefault: boolean;
}

interface Route {
  readonly link: number;
  readonly prefix: string;
  readonly metric: number;
  readonly gateway?: string;
  readonly source?: string;
}

/**
 * Finds Docker's default route through one of `gateways`, which are the addresses of its bridge.
 */
export function bridgeEndOf(
  { number, defaultPrefix, metrics }: Family,
  routes: readonly FoundRoute[],
  addresses: readonly FoundAddress[],
  gateways: readonly string[],
): BridgeEnd | undefined {
  const candidates = routes
    .filter(({ route, metric }) => route.prefix === defaultPrefix && metric === metrics.default)
    .filter(({ route }) => gateways.includes(route.gateway ?? ''));
  const main = candidates.find(({ table }) => table === RT_TABLE_MAIN);
  const { index: link, route } = main ?? candidates.find(({ table }) => table === replyTable) ?? {};
  const own = addresses.find(
    ({ index, address }) => index === link && familyOf(address) === number,
  );
  if (own === undefined || route?.gateway === undefined) return undefined;
  const [address, prefixLength] = split(own.address);
  const subnet = cidrText(cidrAround(addressOf(address), prefixLength));
  return {
    link: own.index,
    gateway: route.gateway,
    address,
    subnet,
    isDefault: main !== undefined,
  };
}

/** Returns the requests that give one family the `wanted` default route, or else Docker's. */
export function routeRequests(
  family: Family,
  routes: readonly FoundRoute[],
  bridge: BridgeEnd | undefined,
  wanted: NextHop | undefined,
): Request[] {
  const { defaultPrefix: prefix, metrics } = family;
  const defaultIn = (table: number, metric: number): NextHop[] =>
    routes
      .filter((found) => found.table === table && found.metric === metric)
      .flatMap(({ index: link, route }) =>
        route.prefix === prefix && route.gateway ? { link, gateway: route.gateway } : [],
      );
  const asRecord = (hop: NextHop): Route => ({ ...hop, prefix, metric: metrics.default });
  const asDefault = (hop: NextHop): Route => ({ ...hop, prefix, metric: metrics.default + 1 });
  const [recorded] = defaultIn(recordTable, metrics.default);
  const isSet = defaultIn(RT_TABLE_MAIN, metrics.default + 1).some((hop) => isSame(hop, recorded));
  const wasDeleted = recorded !== undefined && !isSet && bridge?.isDefault !== true;
  const [subnet, gateway] = bridge ? bridgeRoutes(family, bridge) : [];

  const requests: Request[] = [];
  if (wanted === undefined) {
    if (subnet && gateway && !bridge?.isDefault) {
      requests.push(add(RT_TABLE_MAIN, subnet));
      if (!wasDeleted) requests.push(add(RT_TABLE_MAIN, gateway));
      requests.push(remove(replyTable, gateway), remove(replyTable, subnet));
    }
    if (recorded && isSet) requests.push(remove(RT_TABLE_MAIN, asDefault(recorded)));
    if (recorded) requests.push(remove(recordTable, asRecord(recorded)));
    return requests;
  }
  const isRecorded = isSame(wanted, recorded);
  if (!wasDeleted && !(isSet && isRecorded))
    requests.push(add(RT_TABLE_MAIN, asDefault(wanted), isSet));
  if (subnet && gateway && bridge?.isDefault) {
    requests.push(remove(RT_TABLE_MAIN, gateway), add(replyTable, subnet));
    requests.push(add(replyTable, gateway, true), remove(RT_TABLE_MAIN, subnet));
  }
  if (!isRecorded) requests.push(add(recordTable, asRecord(wanted), true));
  return requests;
}

function bridgeRoutes(
  { number, defaultPrefix, metrics }: Family,
  { link, gateway, subnet, address }: BridgeEnd,
): [subnet: Route, gateway: Route] {
  return [
    {
      link,
      prefix: subnet,
      metric: metrics.subnet,
      ...(number === AF.INET && { source: address }),
    },
    { link, prefix: defaultPrefix, metric: metrics.default, gateway },
  ];
}

function isSame(one: NextHop, other: NextHop | undefined): boolean {
  return one.link === other?.link && one.gateway === other.gateway;
}

/** The protocol is not Skein's, since the agent removes such routes if no feature wants them. */
function add(routeTable: number, { link, metric, ...route }: Route, replaces = false): Request {
  const [protocol, scope] = route.gateway
    ? [RTPROT_BOOT, RT_SCOPE.UNIVERSE]
    : [RTPROT_KERNEL, RT_SCOPE.LINK];
  const parts = routeParts(link, { ...route, routeTable }, protocol, scope);
  return {
    type: RTM.NEWROUTE,
    flags: NLM_F.CREATE | (replaces ? NLM_F.REPLACE : NLM_F.EXCL),
    parts: [...parts, u32(RTA.PRIORITY, metric)],
    tolerates: [EEXIST],
    label: `route add ${route.prefix}`,
  };
}

function remove(routeTable: number, { link, metric, ...route }: Route): Request {
  const parts = routeParts(link, { ...route, routeTable }, 0, RT_SCOPE.NOWHERE);
  return { type: RTM.DELROUTE, parts: [...parts, u32(RTA.PRIORITY, metric)], tolerates: [ESRCH] };
}

export interface FoundRule {
  readonly family: number;
  readonly priority: number;
  readonly table: number;
  readonly isOwn: boolean;
  readonly removal: Request;
}

export function parseAnyRule(body: Buffer): FoundRule {
  const found = new Attributes(body, rtmsgBytes);
  return {
    family: body[0] ?? 0,
    priority: found.number(FRA.PRIORITY) ?? 0,
    table: body[4] ?? 0,
    isOwn: found.number(FRA.PROTOCOL) === routeProtocol,
    removal: { type: RTM.DELRULE, parts: [Buffer.from(body)], tolerates: [ENOENT] },
  };
}

/**
 * Returns the request that puts the rule for replies before all rules of other programs, and the
 * removals of Skein's other rules. A fixed low priority would not do: `wg-quick` lets the kernel
 * choose its priorities, which are then lower still.
 */
export function ruleRequests(
  { number }: Family,
  all: readonly FoundRule[],
  isWanted: boolean,
): Request[] {
  const rules = all.filter((rule) => rule.family === number);
  const firstOfOthers = rules
    .filter((rule) => !rule.isOwn && rule.priority > 0)
    .reduce((least, rule) => Math.min(least, rule.priority), mainRulePriority);
  const priority = Math.max(1, firstOfOthers - 1);
  const own = rules.filter(({ isOwn }) => isOwn);
  const kept = own.find(
    (rule) => isWanted && rule.table === replyTable && rule.priority === priority,
  );
  const parts = [
    Buffer.of(number, 0, 0, 0, replyTable, 0, 0, FR_ACT_TO_TBL, 0, 0, 0, 0),
    u32(FRA.PRIORITY, priority),
    u32(FRA.FWMARK, replyMark),
    u32(FRA.FWMASK, replyMark),
    u8(FRA.PROTOCOL, routeProtocol),
  ];
  const flags = NLM_F.CREATE | NLM_F.EXCL;
  const addition = { type: RTM.NEWRULE, flags, parts, tolerates: [EEXIST] };
  const removals = own.filter((rule) => rule !== kept).map(({ removal }) => removal);
  return isWanted && kept === undefined ? [addition, ...removals] : removals;
}
