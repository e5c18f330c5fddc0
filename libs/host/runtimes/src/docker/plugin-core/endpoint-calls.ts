// The calls for the engine's endpoints. An endpoint is created with an address that `requestAddress` has attached, or with one from
// another address driver, which is attached now. On join, the engine itself moves the interface into the sandbox. Leave and delete
// succeed for unknown endpoints too.

import {
  cidr,
  cidrText,
  contains,
  overlaps,
  parseAddress,
  parseMac,
  withoutPrefix,
} from '@skein/ip';
import { resolverRoute } from '@skein/names';
import { sourceName } from '@skein/dataplane';
import { reply, type Action } from './actions';
import { attach } from './address-calls';
import type { CallContext } from './call-context';
import { refuse } from '../../containers/networks/refusal';
import type { Hold } from './plugin-state';
import { validAddress, type KnownNetwork } from '../../containers/networks/declarations';
import { isInside, unsupportedOption } from './networks';
import type { CallOf } from './protocol';

/** Interfaces are called `eth0`, `eth1`, … inside. */
const interfacePrefix = 'eth';
const connected = 1;
const portMapOption = 'com.docker.network.portmap';
/** Refused, because engines ignore it for interfaces of plugins. */
const interfaceNameOption = 'com.docker.network.endpoint.ifname';
const isOfEngine = (name: string): boolean =>
  name.startsWith('com.docker.network.') && name !== interfaceNameOption;

export function createEndpoint(
  body: CallOf<'NetworkDriver.CreateEndpoint'>,
  known: CallContext,
): Action {
  const { EndpointID: engineId, NetworkID: engineNetwork } = body;
  const asked = body.Interface ?? { Address: '', AddressIPv6: '', MacAddress: '' };
  const unsupported = unsupportedOption(body.Options, isOfEngine);
  if (unsupported !== undefined) {
    return refuse('invalid_request', `unsupported option --driver-opt ${unsupported}`);
  }
  if (known.pluginState.placeholders.has(engineNetwork))
    return known.isFresh ? reply() : { kind: 'declareFor', placeholder: engineNetwork };
  const plain = [asked.Address, asked.AddressIPv6].flatMap((text) => validAddress(text) ?? []);
  const mac = asked.MacAddress === '' ? undefined : parseMac(asked.MacAddress);
  if (mac?.ok === false)
    return refuse('invalid_request', `invalid MAC address '${asked.MacAddress}'`);
  const same = known.pluginState.byEngineId(engineId);
  const binding = known.pluginState.bindings.get(engineNetwork);
  // A late-bound object was created before it was known that its network has IPv6.
  const lacks = { mac: mac === undefined, ipv6: !!binding?.pools && asked.AddressIPv6 === '' };
  if (same !== undefined && same.addresses.length > 0) return made(same, lacks);
  const hold = holdFor(plain, mac?.value, binding?.network, known);
  if (hold?.engineId !== undefined) {
    return refuse('address_taken', `address ${plain.join(', ')} is used by an existing endpoint`);
  }
  const hasMac = mac !== undefined;
  if (hold !== undefined && (mac === undefined || mac.value === hold.mac)) {
    // Otherwise two holds would belong to one endpoint of the engine.
    if (same !== undefined)
      return refuse('invalid_request', `Docker endpoint ${engineId} was created with other values`);
    const next = { ...hold, engineId };
    known.pluginState.put(next);
    return made(next, lacks);
  }
  const network = hold?.network ?? binding?.network;
  if (network === undefined) {
    const message = `Docker network ${engineNetwork} is not known to Skein on this host`;
    return refuse('network_not_found', message);
  }
  const request = {
    network,
    ...(hasMac ? { mac: mac.value } : {}),
    ...(plain.length === 0 ? {} : { addresses: plain }),
    then: { reply: 'endpoint', engineId, hasMac },
    ...(hold === undefined ? {} : { instead: hold.id }),
  } as const;
  return attach(known, request, same);
}

/** The hold with this endpoint's address: on its network, or on any network if the engine's network object is unknown. */
function holdFor(
  plain: readonly string[],
  mac: string | undefined,
  network: string | undefined,
  { pluginState }: CallContext,
): Hold | undefined {
  const [first] = plain;
  if (first === undefined) return undefined;
  if (network !== undefined) return pluginState.byAddress(network, first);
  return [...pluginState.holds.values()].find(
    (hold) => hold.mac === mac && pluginState.byAddress(hold.network, first) === hold,
  );
}

/** The engine takes only the values that it lacks. */
function made({ mac, addresses }: Hold, lacks: { mac: boolean; ipv6: boolean }): Action {
  const ipv6 = lacks.ipv6 && addresses.find((text) => text.includes(':'));
  return reply({
    Interface: { ...(lacks.mac && { MacAddress: mac }), ...(ipv6 && { AddressIPv6: ipv6 }) },
  });
}

export function join(body: CallOf<'NetworkDriver.Join'>, known: CallContext): Action {
  const { EndpointID: engineId, SandboxKey: sandbox } = body;
  // The container starts without an interface. The agent then moves it to the object that replaces this one.
  if (known.pluginState.placeholders.has(body.NetworkID))
    return reply({ DisableGatewayService: true });
  const hold = known.pluginState.byEngineId(engineId);
  if (hold === undefined) {
    const message = `Docker endpoint ${engineId} is not known to Skein on this host`;
    return refuse('endpoint_not_found', message);
  }
  const network = known.find(hold.network);
  if (network === undefined && !known.isFresh) return { kind: 'ask' };
  const others = known.pluginState.inSandbox(sandbox).filter(({ id }) => id !== hold.id);
  const refusal = refuseOverlap(network, others, known);
  if (refusal !== undefined) return refusal;
  const taken = new Set(others.map(({ resolverRoute: nth }) => nth));
  let nth = hold.resolverRoute ?? 0;
  while (taken.has(nth)) nth += 1;
  const { isInternal } = known.pluginState.bindings.get(body.NetworkID) ?? {};
  const gateways = gatewaysOf(body, hold, network, known);
  const { needsNoBridge: _, ...unjoined } = hold;
  known.pluginState.put({
    ...unjoined,
    sandbox,
    resolverRoute: nth,
    ...(isInternal && { isInternal }),
    ...(Object.keys(gateways).length > 0 && { needsNoBridge: true }),
  });
  // Otherwise the engine would not find the interface.
  if (!hold.isPlugged) return { kind: 'plug', id: hold.id };
  return reply({
    InterfaceName: { SrcName: sourceName(hold.id), DstPrefix: interfacePrefix },
    StaticRoutes: routesOf(hold, network, nth),
    ...gateways,
  });
}

/** The engine adds its own bridge as the gateway of a network without one. It publishes ports only on that bridge. */
function gatewaysOf(
  { NetworkID, Options }: CallOf<'NetworkDriver.Join'>,
  { addresses, yieldsRoute }: Hold,
  network: KnownNetwork | undefined,
  { pluginState }: CallContext,
): object {
  if (network?.internal === true) return { DisableGatewayService: true };
  const ports = Options[portMapOption];
  if (network?.outbound !== true || (Array.isArray(ports) && ports.length > 0)) return {};
  if (pluginState.bindings.get(NetworkID)?.isInternal === true) return {};
  if (yieldsRoute) return { DisableGatewayService: true };
  const gateways = addresses.flatMap((text) => {
    const subnet = network.subnets.find((each) => isInside(each, validAddress(text) ?? ''));
    return subnet === undefined
      ? []
      : [[text.includes(':') ? 'GatewayIPv6' : 'Gateway', subnet.gateway]];
  });
  return Object.fromEntries(gateways);
}

/** Refuses networks with overlapping subnets in one container, whose routes would conflict. */
function refuseOverlap(network: KnownNetwork | undefined, others: Hold[], { find }: CallContext) {
  for (const other of others.flatMap((hold) => find(hold.network) ?? [])) {
    if (network === undefined || other.id === network.id) continue;
    for (const own of network.subnets) {
      const theirs = other.subnets.find((each) => overlaps(cidr(own.cidr), cidr(each.cidr)));
      if (theirs === undefined) continue;
      const message = `subnet ${own.cidr} overlaps with ${theirs.cidr} of network ${other.name}, which the container is already connected to`;
      return refuse('subnet_overlap', message);
    }
  }
  return undefined;
}

/** Routes to the network's other subnets, which are on the same link, and to the resolver. */
function routesOf({ addresses }: Hold, network: KnownNetwork | undefined, nth: number) {
  const own = addresses.flatMap((text) => {
    const parsed = parseAddress(withoutPrefix(text));
    return parsed.ok ? [parsed.value] : [];
  });
  const subnets = (network?.subnets ?? [])
    .map((each) => cidr(each.cidr))
    .filter((subnet) => own.some(({ family }) => family === subnet.family))
    .filter((subnet) => !own.some((address) => contains(subnet, address)))
    .map(cidrText);
  const resolver = own.some(({ family }) => family === 4) ? resolverRoute(nth) : null;
  return [...subnets, ...(resolver === null ? [] : [resolver])].map((Destination) => ({
    Destination,
    RouteType: connected,
  }));
}

export function leave(
  { EndpointID }: CallOf<'NetworkDriver.Leave'>,
  { pluginState }: CallContext,
): Action {
  const hold = pluginState.byEngineId(EndpointID);
  if (hold === undefined) return reply();
  const { sandbox: _, resolverRoute: __, ...rest } = hold;
  pluginState.put(rest);
  return reply();
}

/** The interface is removed with the address, which the engine releases in another call, unless it is from another address driver. */
export function deleteEndpoint(
  { EndpointID }: CallOf<'NetworkDriver.DeleteEndpoint'>,
  { pluginState }: CallContext,
): Action {
  const hold = pluginState.byEngineId(EndpointID);
  if (hold === undefined) return reply();
  const { sandbox: _, resolverRoute: __, engineId: ___, ...rest } = hold;
  pluginState.put(rest);
  if (!hold.isClaimed && !hold.isReleased) return reply();
  return { kind: 'detach', id: hold.id, network: hold.network, body: {} };
}
