// Changes links, bridge ports and the other ends of veths. Each function throws if the kernel refuses.

import { setTimeout as sleep } from 'node:timers/promises';
import {
  hostNetns,
  linkGroup,
  type Change,
  type Destination,
  type Link,
  type PeerInterface,
  type Port,
  type Veth,
  type Vxlan,
} from '@skein/kernel';
import { putAddress } from './address-messages';
import type { Request } from './codec';
import {
  addBridge,
  addVeth,
  addVxlan,
  deleteGroup,
  deleteLink,
  getOtherEnd,
  loopbackIndex,
  parseLink,
  setLink,
  setPortFlags,
  withoutLinkLocal,
  type FoundLink,
} from './link-messages';
import type { Open, OpenNamespace } from './open-namespace';
import { addRoute, deleteRoute, getRoutes, parseRoute } from './route-messages';

/** The group of links that are about to be deleted together. */
const doomedGroup = 0x534b;

/** Above the metrics that container runtimes and router advertisements give to default routes. */
const leastGatewayMetric = 2_048;

/** A little more than the kernel may delay a link's event. */
const linkEventMs = 1_200;

export class SandboxNotFound extends Error {
  constructor(sandbox: string) {
    super(`${sandbox} is not a network namespace`);
  }
}

/** Throws if there is no such namespace. */
export function openExisting(open: Open, netns: string): OpenNamespace {
  const other = open(netns);
  if (other === undefined) throw new SandboxNotFound(netns);
  return other;
}

export function existingLink(namespace: OpenNamespace, name: string): FoundLink {
  const link = namespace.link(name);
  if (link === undefined) throw new Error(`Cannot find device "${name}"`);
  return link;
}

export function putLink(
  namespace: OpenNamespace,
  link: Link,
  { found, replaces }: Change,
  open: Open,
): void {
  const { socket } = namespace;
  const { name, mtu, gsoMaxBytes } = link;
  if (replaces) socket.run(deleteLink(name));
  if (replaces || found === undefined) createLink(namespace, link, open);
  // The MTU is set again: a bridge keeps only one that was set after its creation, and otherwise follows its ports.
  socket.run(setLink(name, { mtu, gsoMaxBytes, group: linkGroup }), withoutLinkLocal(name));
  if (link.type === 'veth' && link.isUp) socket.run(setLink(name, { isUp: true }));
  if (link.type !== 'bridge' && link.type !== 'vxlan') return;
  const mac = existingLink(namespace, name).mac === link.mac ? undefined : link.mac;
  socket.run(setLink(name, { mac, isUp: link.type === 'bridge' ? link.isUp : undefined }));
}

function createLink(namespace: OpenNamespace, link: Link, open: Open): void {
  switch (link.type) {
    case 'bridge':
      return namespace.socket.run(addBridge(link.name, link.mac));
    case 'vxlan':
      return createVxlan(namespace, link, open);
    case 'veth':
      return createVeth(namespace, link, open);
    default:
      throw new Error(`${link.name} has a type that is not created here`);
  }
}

function createVxlan(namespace: OpenNamespace, link: Vxlan, open: Open): void {
  using underlay = open(link.underlay ?? hostNetns);
  if (underlay === undefined) throw new Error(`The namespace ${link.underlay} does not exist`);
  underlay.socket.run(addVxlan(link, namespace.file));
}

function createVeth(namespace: OpenNamespace, veth: Veth, open: Open): void {
  const { peer } = veth;
  if (peer === undefined) throw new Error(`${veth.name} has no other end`);
  using other = openExisting(open, peer.netns);
  // Not if the veth exists: then this may be its other end, which an engine is about to take.
  const mayBeLeft = peer.netns === hostNetns && namespace.link(veth.name) === undefined;
  if (mayBeLeft) other.socket.run(deleteLink(peer.name));
  namespace.socket.run(addVeth(veth, peer, other.file));
  if (peer.netns === veth.netns) other.socket.run(withoutLinkLocal(peer.name));
}

/** Returns the errors by position. Invariant (P1): a link that stays is a fault, because its endpoint may still be reachable. */
export function removeLinks(
  { socket }: OpenNamespace,
  names: readonly string[],
): Map<number, Error> {
  // The kernel waits some 15 ms after each deletion, but only once for a group. What this leaves is tried again below.
  if (names.length > 1) {
    const marks = names.map((name) => setLink(name, { group: doomedGroup }));
    socket.tryAll([...marks, deleteGroup(doomedGroup)]);
  }
  return socket.tryAll(names.map(deleteLink));
}

export function putPort(namespace: OpenNamespace, port: Port): void {
  const { socket } = namespace;
  const { device, bridge, isUp } = port;
  // One after the other, so that a port is not up unless its flags are set.
  socket.run(setLink(device, { bridgeIndex: existingLink(namespace, bridge).index }));
  socket.run(setPortFlags(port));
  socket.run(setLink(device, { isUp }));
}

/**
 * Invariant (P6): a veth drops frames until the kernel has processed the link events of both ends.
 * That takes milliseconds on a busy host, and up to a second if both ends have the same index. A
 * lost ARP request is repeated only after a second. Since Linux 6.8, asking for a link processes
 * its event at once.
 */
export async function untilRunning(namespace: OpenNamespace, device: string): Promise<void> {
  for (const endMs = performance.now() + linkEventMs; performance.now() < endMs; await sleep(1)) {
    const link = namespace.link(device);
    if (link?.type !== 'veth' || !link.hasCarrier) return;
    const otherEnd = namespace.socket.get(getOtherEnd(link), parseLink);
    if (link.isRunning && otherEnd?.isRunning !== false) return;
  }
}

/** Changes only the other end of the veth: the sandbox may have interfaces of other programs, with any name. */
export function putInterface(
  namespace: OpenNamespace,
  wanted: PeerInterface,
  { found }: Change,
  open: Open,
): void {
  const { device, sandbox, mac, mtu, gsoMaxBytes, isUp, isOptional } = wanted;
  if (sandbox === null) return;
  using other = isOptional ? open(sandbox) : openExisting(open, sandbox);
  if (other === undefined) return;
  const peer = namespace.peerOf(existingLink(namespace, device), other);
  if (peer === undefined && isOptional) return;
  if (peer === undefined) throw new Error(`The other end of ${device} is not in ${sandbox}`);
  const { index } = peer;
  const bridgeIndex = wanted.bridge ? existingLink(other, wanted.bridge).index : undefined;
  // Down first, so that the link-local address follows the MAC.
  const newMac = [setLink(index, { isUp: false }), setLink(index, { mac })];
  other.socket.run(
    ...(peer.mac === mac ? [] : newMac),
    setLink(index, { mtu, gsoMaxBytes, bridgeIndex }),
    setLink(loopbackIndex, { isUp: true }),
    ...wanted.addresses.map((address) => putAddress(index, address)),
    setLink(index, { isUp }),
    ...wanted.routes.flatMap((route) => (route.gateway ? [] : addRoute(index, route, 'append'))),
  );
  const all = [...wanted.routes, ...((found as PeerInterface | undefined)?.routes ?? [])];
  if (all.some(({ gateway }) => gateway)) other.socket.run(...gatewayRoutes(other, index, wanted));
}

/** Each gets a metric of its own: the kernel would spread IPv6 connections over routes with the same one. */
function gatewayRoutes(
  sandbox: OpenNamespace,
  index: number,
  { routes }: PeerInterface,
): Request[] {
  const found = sandbox.socket.listNow(getRoutes, parseRoute);
  const own = found.flatMap((each) => (each.isOwn && each.index === index ? each.route : []));
  const isIn = (list: readonly Destination[], { prefix, gateway }: Destination): boolean =>
    list.some((each) => each.prefix === prefix && each.gateway === gateway);
  const lastMetric = (prefix: string): number =>
    found.reduce(
      (least, { route, metric }) => (route.prefix === prefix ? Math.max(least, metric + 1) : least),
      leastGatewayMetric,
    );
  return [
    ...own.filter((route) => !isIn(routes, route)).map((route) => deleteRoute(index, route)),
    ...routes
      .filter((route) => route.gateway && !isIn(own, route))
      .map((route) => addRoute(index, { metric: lastMetric(route.prefix), ...route }, 'append')),
  ];
}
