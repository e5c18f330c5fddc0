// Requests about routes and routing rules, and the parsers of the kernel's answers. The numbers are from linux/rtnetlink.h and fib_rules.h.

import { constants } from 'node:os';
import { isMarked, mainTable, protocolOf, type Route, type RoutingRule } from '@skein/kernel';
import { isOfIp, split } from './address-messages';
import {
  AF,
  Attributes,
  familyOf,
  ipAttribute,
  nested,
  NLM_F,
  numberAt,
  struct,
  text,
  u32,
  u8,
  type Request,
} from './codec';

export const RTM = {
  NEWROUTE: 24,
  DELROUTE: 25,
  GETROUTE: 26,
  NEWRULE: 32,
  DELRULE: 33,
  GETRULE: 34,
};
export const RTA = { DST: 1, OIF: 4, GATEWAY: 5, PRIORITY: 6, PREFSRC: 7, METRICS: 8, TABLE: 15 };
const RTAX = { LOCK: 1, MTU: 2 };
const FRA = { IIFNAME: 3, PRIORITY: 6, FWMARK: 10, TABLE: 15, FWMASK: 16, PROTOCOL: 21 };
export const RT_SCOPE = { UNIVERSE: 0, LINK: 253, NOWHERE: 255 };
export const RT_TABLE_MAIN = mainTable;
const RTN_UNICAST = 1;
export const RTPROT_KERNEL = 2;
export const RTPROT_BOOT = 3;
const RTM_F_CLONED = 0x200;
const RTM_F_LOOKUP_TABLE = 0x1000;
const RTNH_F_ONLINK = 4;
export const FR_ACT_TO_TBL = 1;
const allBits = 0xffff_ffff;
/** Also the size of `fib_rule_hdr`. */
const rtmsgBytes = 12;
/** That of the kernel's own IPv6 route for the subnet of an address, so that only one of the two exists. */
const ipv6Metric = 256;
const { EEXIST, ENODEV, ENOENT, ESRCH } = constants.errno;
const { EACCES, EHOSTUNREACH, EINVAL, ENETUNREACH, EOPNOTSUPP } = constants.errno;

type RouteFields = Pick<Route, 'prefix' | 'metric' | 'gateway' | 'routeTable' | 'source' | 'mtu'>;
type RuleFields = Omit<RoutingRule, 'kind' | 'netns'>;

export interface FoundRoute {
  readonly index: number;
  readonly metric: number;
  readonly table: number;
  /** It has Skein's protocol number. */
  readonly isOwn: boolean;
  readonly route: RouteFields;
}

export function routeBuffers(
  index: number,
  route: RouteFields,
  protocol: number,
  scope: number,
  flags = 0,
): Buffer[] {
  const { prefix, gateway, source, routeTable = RT_TABLE_MAIN } = route;
  const [ip, length] = split(prefix);
  return [
    Buffer.of(familyOf(ip), length, 0, 0, 0, protocol, scope, RTN_UNICAST),
    struct([4, flags]),
    u32(RTA.TABLE, routeTable),
    ipAttribute(RTA.DST, ip),
    u32(RTA.OIF, index),
    ...(gateway === undefined ? [] : [ipAttribute(RTA.GATEWAY, gateway)]),
    ...(source === undefined ? [] : [ipAttribute(RTA.PREFSRC, source)]),
  ];
}

const ifTakenFlags = { skip: NLM_F.EXCL, append: NLM_F.APPEND, replace: NLM_F.REPLACE };

/**
 * `ifTaken` decides if there is a route with this prefix and metric: the new one is left out, or it comes after those of other interfaces
 * and takes over when they go, or it replaces that one.
 */
export function addRoute(
  index: number,
  route: RouteFields,
  ifTaken: keyof typeof ifTakenFlags,
): Request {
  const { prefix, metric, gateway, mtu } = route;
  const protocol = isMarked(route) ? protocolOf(route.routeTable) : RTPROT_BOOT;
  const scope = gateway ? RT_SCOPE.UNIVERSE : RT_SCOPE.LINK;
  const buffers = [
    ...routeBuffers(index, route, protocol, scope, gateway ? RTNH_F_ONLINK : 0),
    u32(RTA.PRIORITY, metric ?? (prefix.includes(':') ? ipv6Metric : 0)),
    // Forwarding heeds only a locked MTU.
    ...(mtu === undefined
      ? []
      : [nested(RTA.METRICS, u32(RTAX.LOCK, 1 << RTAX.MTU), u32(RTAX.MTU, mtu))]),
  ];
  const flags = NLM_F.CREATE | ifTakenFlags[ifTaken];
  return { type: RTM.NEWROUTE, flags, buffers, tolerates: [EEXIST], label: `route add ${prefix}` };
}

export function deleteRoute(index: number, route: RouteFields): Request {
  const protocol = isMarked(route) ? protocolOf(route.routeTable) : 0;
  const buffers = routeBuffers(index, route, protocol, RT_SCOPE.NOWHERE);
  return { type: RTM.DELROUTE, buffers, tolerates: [ESRCH, ENODEV] };
}

export const getRoutes: Request = { type: RTM.GETROUTE, buffers: [Buffer.alloc(rtmsgBytes)] };

/** Asks which route a packet to this address would take. There is no answer if it has none. */
export function getRouteTo(address: string): Request {
  const header = Buffer.of(familyOf(address), address.includes(':') ? 128 : 32, 0, 0, 0, 0, 0, 0);
  // IPv6 always names the table, and may refuse the flag.
  const flags = struct([4, address.includes(':') ? 0 : RTM_F_LOOKUP_TABLE]);
  const tolerates = [EACCES, EHOSTUNREACH, EINVAL, ENETUNREACH, EOPNOTSUPP];
  return { type: RTM.GETROUTE, buffers: [header, flags, ipAttribute(RTA.DST, address)], tolerates };
}

export function parseRouteTo(
  body: Buffer,
): Pick<FoundRoute, 'index' | 'table'> & { hasGateway: boolean } {
  const found = new Attributes(body, rtmsgBytes);
  const hasGateway = found.bytes(RTA.GATEWAY) !== undefined;
  return { index: found.number(RTA.OIF) ?? 0, table: found.number(RTA.TABLE) ?? 0, hasGateway };
}

/** `mtu` is what the route sets, or what the kernel has learned about the path. */
export function parsePathTo(body: Buffer): { index: number; mtu: number | undefined } {
  const found = new Attributes(body, rtmsgBytes);
  return { index: found.number(RTA.OIF) ?? 0, mtu: found.nested(RTA.METRICS).number(RTAX.MTU) };
}

/** Only unicast routes of the main table, and Skein's own. */
export function parseRoute(body: Buffer): FoundRoute | undefined {
  const found = parseRouteOfAnyTable(body);
  return found?.isOwn === true || found?.table === RT_TABLE_MAIN ? found : undefined;
}

/** Only unicast routes, and Skein's own. */
export function parseRouteOfAnyTable(body: Buffer): FoundRoute | undefined {
  const [family, length, , , smallTable = 0, protocol, , type] = body;
  const isCached = (numberAt(body, 8, 4) & RTM_F_CLONED) !== 0;
  if (!isOfIp(body) || isCached) return undefined;
  const found = new Attributes(body, rtmsgBytes);
  const table = found.number(RTA.TABLE) ?? smallTable;
  const isOwn = protocol === protocolOf(table);
  if (!isOwn && type !== RTN_UNICAST) return undefined;
  const mtu = isOwn ? found.nested(RTA.METRICS).number(RTAX.MTU) : undefined;
  const gateway = found.ip(RTA.GATEWAY);
  const source = isOwn ? found.ip(RTA.PREFSRC) : undefined;
  const route = {
    prefix: `${found.ip(RTA.DST) ?? (family === AF.INET ? '0.0.0.0' : '::')}/${length}`,
    ...(gateway !== undefined && { gateway }),
    ...(source !== undefined && { source }),
    ...(mtu !== undefined && { mtu }),
    ...(table !== RT_TABLE_MAIN && { routeTable: table }),
  };
  return {
    index: found.number(RTA.OIF) ?? 0,
    metric: found.number(RTA.PRIORITY) ?? 0,
    table,
    isOwn,
    route,
  };
}

function ruleBuffers(rule: RuleFields): Buffer[] {
  const { family, priority, mark, mask = allBits, fromDevice, routeTable } = rule;
  const number = family === 'ipv4' ? AF.INET : AF.INET6;
  return [
    Buffer.of(number, 0, 0, 0, 0, 0, 0, FR_ACT_TO_TBL, 0, 0, 0, 0),
    u32(FRA.PRIORITY, priority),
    u32(FRA.TABLE, routeTable),
    ...(mark === undefined ? [] : [u32(FRA.FWMARK, mark), u32(FRA.FWMASK, mask)]),
    ...(fromDevice === undefined ? [] : [text(FRA.IIFNAME, fromDevice)]),
    u8(FRA.PROTOCOL, protocolOf(routeTable)),
  ];
}

export function addRule(rule: RuleFields): Request {
  const flags = NLM_F.CREATE | NLM_F.EXCL;
  return { type: RTM.NEWRULE, flags, buffers: ruleBuffers(rule), tolerates: [EEXIST] };
}

export function deleteRule(rule: RuleFields): Request {
  return { type: RTM.DELRULE, buffers: ruleBuffers(rule), tolerates: [ENOENT] };
}

/** A kernel without policy routing has none. */
export const getRules: Request = {
  type: RTM.GETRULE,
  buffers: [Buffer.alloc(rtmsgBytes)],
  tolerates: [EOPNOTSUPP],
};

/** Only Skein's own. */
export function parseRule(body: Buffer): RuleFields | undefined {
  const found = new Attributes(body, rtmsgBytes);
  const routeTable = found.number(FRA.TABLE) ?? 0;
  if (!isOfIp(body) || found.number(FRA.PROTOCOL) !== protocolOf(routeTable)) return undefined;
  const mask = found.number(FRA.FWMASK);
  const fromDevice = found.text(FRA.IIFNAME);
  return {
    family: body[0] === AF.INET ? 'ipv4' : 'ipv6',
    priority: found.number(FRA.PRIORITY) ?? 0,
    ...(mask !== undefined && { mark: found.number(FRA.FWMARK) ?? 0 }),
    ...(mask !== undefined && mask !== allBits && { mask }),
    ...(fromDevice !== undefined && { fromDevice }),
    routeTable,
  };
}
