// Compares a wanted object with the one that was found under its key, by content.

import type {
  Chain,
  Destination,
  FastDevice,
  ForwardingRow,
  KernelObject,
  Link,
  Peer,
  PeerInterface,
  Port,
  Translation,
} from './objects';

export interface Difference {
  /** "vni 100 wanted, 200 found". */
  readonly reason: string;
  /** The kernel can't change the found object in place. */
  readonly replaces?: true;
  /** Correcting it deletes objects that need it. */
  readonly resets?: true;
  /** Correcting it deletes only the neighbor entries of the link. */
  readonly flushesNeighbors?: true;
  /** Correcting it does not count as a repair. */
  readonly follows?: true;
}

/** Null if the found object is as wanted. */
export function differenceOf(wanted: KernelObject, found: KernelObject): Difference | null {
  // The key contains the kind.
  const like = <T extends KernelObject>(_: T): T => found as T;
  switch (wanted.kind) {
    case 'sysctl':
      return inFields(wanted, like(wanted), ['value']);
    case 'forwarding': {
      const { isOn } = like(wanted);
      return wanted.isOn === isOn ? null : unequal('forwarding', wanted.isOn, isOn);
    }
    case 'link':
      return ofLink(wanted, like(wanted));
    case 'port':
      return ofPort(wanted, like(wanted));
    case 'peer':
      return ofPeer(wanted, like(wanted));
    case 'interface':
      return ofInterface(wanted, like(wanted));
    case 'route':
      return inFields(wanted, like(wanted), ['device', 'source', 'gateway', 'mtu']);
    case 'neighbor':
      return inFields(wanted, like(wanted), ['mac']);
    case 'fdb':
      return ofRow(wanted, like(wanted));
    case 'fastPath':
      return ofFastDevice(wanted, like(wanted));
    case 'translation':
      return ofTranslation(wanted, like(wanted));
    case 'table':
      return inFields(wanted, like(wanted), ['isDormant']);
    case 'chain':
      return ofChain(wanted, like(wanted));
    case 'set':
      return replacing(inFields(wanted, like(wanted), ['type', 'hasTimeouts']));
    case 'element': {
      // Nothing is deleted with it, so the search for such objects is saved.
      const difference = inFields(wanted, like(wanted), ['counter', 'value']);
      return difference && { ...difference, replaces: true };
    }
    default:
      // The key says everything.
      return null;
  }
}

function ofFastDevice(wanted: FastDevice, found: FastDevice): Difference | null {
  if (found.state === 'outdated') return { reason: 'its filters are outdated' };
  return found.state === 'foreign' ? null : inFields(wanted, found, ['isCounted']);
}

function inFields<T>(
  wanted: T,
  found: T,
  fields: readonly (keyof T & string)[],
): Difference | null {
  const field = fields.find((name) => wanted[name] !== found[name]);
  return field === undefined ? null : unequal(wordsOf(field), wanted[field], found[field]);
}

function unequal(name: string, wanted: unknown, found: unknown): Difference {
  const text = (value: unknown): string =>
    typeof value === 'boolean' ? (value ? 'on' : 'off') : String(value ?? 'none');
  return { reason: `${name} ${text(wanted)} wanted, ${text(found)} found` };
}

/** `isLearning` → "learning", `udpPort` → "udp port". */
function wordsOf(field: string): string {
  const words = field.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
  return words.replace(/^(is|has) /, '');
}

function replacing(difference: Difference | null): Difference | null {
  return difference && { ...difference, replaces: true, resets: true };
}

function ofLink(wanted: Link, found: Link): Difference | null {
  if (wanted.type === 'vxlan' && found.type === 'vxlan') {
    const fixed = inFields(wanted, found, ['vni', 'underlay', 'local', 'udpPort', 'isLearning']);
    if (fixed !== null) return replacing(fixed);
    const mac = wanted.mac === undefined ? null : inFields(wanted, found, ['mac']);
    return mac === null ? ofSizes(wanted, found) : { ...mac, flushesNeighbors: true };
  }
  if (wanted.type === 'wireguard' && found.type === 'wireguard') {
    // A device that was down has lost its routes and sessions, and the program may have lost its port.
    const fixed = inFields(wanted, found, ['publicKey', 'port', 'isDown']);
    return replacing(fixed) ?? ofSizes(wanted, found);
  }
  if (wanted.type === 'bridge' && found.type === 'bridge') {
    const mac = inFields(wanted, found, ['mac']);
    if (mac !== null) return { ...mac, resets: true };
    return ofSizes(wanted, found) ?? inFields(wanted, found, ['isUp']);
  }
  if (wanted.type === 'veth' && found.type === 'veth') {
    const { peer } = wanted;
    const place = found.peer?.netns;
    const isAstray = place !== undefined && place !== peer?.netns && peer?.isMovable !== true;
    if (isAstray) return replacing(unequal('other end in', peer?.netns, place));
    return ofSizes(wanted, found) ?? (wanted.isUp ? inFields(wanted, found, ['isUp']) : null);
  }
  return replacing(inFields(wanted, found, ['type']));
}

function ofPort(wanted: Port, found: Port): Difference | null {
  const defaults = { isHairpin: false, isIsolated: false, forwardsAnnouncements: false };
  const flags = ['isLearning', 'isFlooding', 'suppressesNeighbors', 'isUp'] as const;
  const newer =
    found.forwardsAnnouncements === undefined ? [] : (['forwardsAnnouncements'] as const);
  const fields = ['bridge', ...flags, 'isHairpin', 'isIsolated', ...newer] as const;
  return inFields({ ...defaults, ...wanted }, { ...defaults, ...found }, fields);
}

function ofPeer(wanted: Peer, found: Peer): Difference | null {
  const [allowed, foundAllowed] = [new Set(wanted.allowed), new Set(found.allowed)];
  const missing = wanted.allowed.find((each) => !foundAllowed.has(each));
  if (missing !== undefined) return { reason: `allowed address ${missing} missing` };
  const left = found.allowed.find((each) => !allowed.has(each));
  if (left !== undefined) return { reason: `allowed address ${left} is not wanted` };
  const [seconds, foundSeconds] = [wanted.keepaliveSeconds ?? 0, found.keepaliveSeconds ?? 0];
  if (seconds !== foundSeconds) return unequal('keepalive', seconds, foundSeconds);
  if (!needsEndpoint(wanted, found)) return null;
  return { ...unequal('endpoint', wanted.endpoint, found.endpoint), follows: true };
}

/**
 * The endpoint is written when another one is wanted than before. One that was read from the kernel stays while it has a session: the peer
 * has roamed there, and may be reachable nowhere else.
 */
export function needsEndpoint({ endpoint }: Peer, found: Peer | undefined): boolean {
  return endpoint !== undefined && endpoint !== found?.endpoint && !found?.status?.hasSession;
}

function ofSizes<T extends Link | PeerInterface>(wanted: T, found: T): Difference | null {
  const hasGsoLimit = wanted.gsoMaxBytes !== undefined;
  return inFields(wanted, found, hasGsoLimit ? ['mtu', 'gsoMaxBytes'] : ['mtu']);
}

function ofInterface(wanted: PeerInterface, found: PeerInterface): Difference | null {
  const fields = wanted.bridge ? (['mac', 'isUp', 'bridge'] as const) : (['mac', 'isUp'] as const);
  const differs = inFields(wanted, found, fields) ?? ofSizes(wanted, found);
  if (differs !== null) return differs;
  const address = wanted.addresses.find((each) => !found.addresses.includes(each));
  if (address !== undefined) return { reason: `address ${address} missing` };
  const route = wanted.routes.find((each) => !hasRoute(found.routes, each));
  if (route !== undefined) return { reason: `route to ${route.prefix} missing` };
  const left = found.routes.find((each) => each.gateway && !hasRoute(wanted.routes, each));
  return left === undefined ? null : { reason: `route to ${left.prefix} is not wanted` };
}

/** Any route to its prefix stands in for one without a gateway. */
function hasRoute(routes: readonly Destination[], { prefix, gateway }: Destination): boolean {
  return routes.some((to) => to.prefix === prefix && (!gateway || to.gateway === gateway));
}

function ofRow(wanted: ForwardingRow, found: ForwardingRow): Difference | null {
  const [vtep, foundVtep] = [wanted.tunnel?.destination, found.tunnel?.destination];
  if (vtep === foundVtep) {
    const [other] = staleDevices(wanted, found);
    const stale = other ? { reason: `row on ${other}` } : null;
    return inFields(wanted, found, ['port', 'isLocal']) ?? stale;
  }
  // The kernel replaces a single VTEP in place. For a nexthop group it reports success without a change.
  const isInPlace = foundVtep === undefined || (vtep !== undefined && !foundVtep.includes(' '));
  const difference = unequal('vtep', vtep, foundVtep);
  return isInPlace ? difference : { ...difference, replaces: true };
}

/** The VXLAN devices that have a row for the MAC, other than the wanted one. */
export function staleDevices(wanted: ForwardingRow, found: ForwardingRow | undefined): string[] {
  const { tunnel, otherDevices = [] } = found ?? {};
  const devices = tunnel === undefined ? otherDevices : [tunnel.device, ...otherDevices];
  return devices.filter((device) => device !== wanted.tunnel?.device);
}

function ofTranslation(wanted: Translation, found: Translation): Difference | null {
  const text = ({ ports, serving, draining }: Translation): string =>
    [ports?.target, serving, draining].join(' ');
  return text(wanted) === text(found) ? null : { reason: `${wanted.address} has other targets` };
}

function ofChain(wanted: Chain, found: Chain): Difference | null {
  const [hook, foundHook] = [wanted, found].map(
    ({ hook: at }) =>
      at && [at.type, at.name, at.priority, at.policy, at.device ?? []].flat().join(' '),
  );
  if (hook !== foundHook) return unequal(`chain ${wanted.name}: hook`, hook, foundHook);
  const { rules, renewedRule } = wanted;
  const compared = found.rules.filter((rule) => !(renewedRule && rule.startsWith(renewedRule)));
  const isSame =
    compared.length === rules.length && compared.every((rule, at) => rule === rules[at]);
  return isSame ? null : { reason: `chain ${wanted.name} has other rules` };
}
