// The address driver's calls. A pool is a subnet of a network. Gateways and reserved addresses are the same on every host and belong to
// no endpoint. For any other address, an endpoint is attached at the registry before the engine gets the address.

import { parseMac, withoutPrefix } from '@skein/ip';
import { reply, type Action, type AttachOrder } from './actions';
import type { CallContext } from './call-context';
import { latePoolOf } from './late-binding';
import { boundPool, objectAddress, requestLatePool } from './late-pools';
import { refuse } from '../../containers/networks/refusal';
import type { Hold } from './plugin-state';
import { validAddress } from '../../containers/networks/declarations';
import {
  isInside,
  isVersion6,
  networkIdOf,
  poolIdOf,
  poolOf,
  rangeIn,
  referenceIn,
  subnetOf,
  unsupportedOption,
  withPrefix,
  type Pool,
  type Subnet,
} from './networks';
import type { CallOf } from './protocol';

const addressTypeOption = 'RequestAddressType';
const gatewayType = 'com.docker.network.gateway';
const macOption = 'com.docker.network.endpoint.macaddress';
const nameOption = 'com.docker.network.endpoint.name';

/** An engine that does not accept the pool that we chose requests another one immediately, without end. */
const repeatedPoolMs = 2_000;

export function requestPool(body: CallOf<'IpamDriver.RequestPool'>, known: CallContext): Action {
  const unsupported = unsupportedOption(body.Options);
  if (unsupported !== undefined) {
    return refuse('invalid_request', `unsupported option --ipam-opt ${unsupported}`);
  }
  const reference = referenceIn(body.Options) ?? replacedNetwork(body.Pool, known);
  // After a restart, the agent does not know the network of a replacement yet.
  if (reference === undefined && known.pluginState.replacements.size > 0 && !known.isFresh)
    return { kind: 'ask' };
  if (reference === undefined) return requestLatePool(body, known);
  const network = known.find(reference);
  if (network === undefined) return notKnown(reference, known);
  if (body.Pool !== '') {
    const subnet = subnetOf(network, body.Pool);
    if (subnet === undefined) {
      const has = network.subnets.map(({ cidr }) => cidr).join(', ');
      const message = `network ${network.name} has the subnet ${has}, not ${body.Pool}`;
      return refuse('network_differs', message);
    }
    known.lateSubnets.delete(subnet.cidr);
    const range = body.SubPool === '' ? undefined : rangeIn(subnet, body.SubPool);
    if (body.SubPool !== '' && range === undefined) {
      const message = `--ip-range ${body.SubPool} is outside the subnet ${subnet.cidr}`;
      return refuse('address_outside_subnet', message);
    }
    return reply({ PoolID: poolIdOf({ network, subnet, range }), Pool: subnet.cidr, Data: {} });
  }
  const subnet = network.subnets.find((each) => isVersion6(each) === body.V6);
  if (subnet === undefined) {
    const family = body.V6 ? 'IPv6' : 'IPv4';
    return refuse('address_outside_subnet', `network ${network.name} has no ${family} subnet`);
  }
  const asked = `${network.id} ${body.V6}`;
  const before = known.poolsAskedAt.get(asked);
  known.poolsAskedAt.set(asked, known.nowMs);
  if (before !== undefined && known.nowMs - before < repeatedPoolMs) {
    const message = `this Docker engine requires the subnet as an option: add --subnet ${subnet.cidr}`;
    return refuse('subnet_overlap', message);
  }
  return reply({ PoolID: poolIdOf({ network, subnet }), Pool: subnet.cidr, Data: {} });
}

/** The network with this subnet whose new object the agent is creating. The options of such an object do not name it. */
function replacedNetwork(subnet: string, { pluginState, find }: CallContext): string | undefined {
  return [...pluginState.replacements.values()].find(({ network: id, create }) => {
    const network = create && find(id);
    return network !== undefined && subnetOf(network, subnet) !== undefined;
  })?.network;
}

export function requestAddress(
  body: CallOf<'IpamDriver.RequestAddress'>,
  known: CallContext,
): Action {
  const macText = body.Options[macOption];
  const late = latePoolOf(body.PoolID);
  if (late !== undefined && macText === undefined) return objectAddress(late, body.Address);
  const pool =
    late === undefined ? poolOf(body.PoolID, known.find) : boundPool(body.PoolID, late, known);
  if ('kind' in pool) return pool.kind === 'refuse' && !known.isFresh ? { kind: 'ask' } : pool;
  const { subnet } = pool;
  const wanted = body.Address === '' ? undefined : validAddress(body.Address);
  if (body.Address !== '' && wanted === undefined) {
    return refuse('invalid_request', `invalid address '${body.Address}'`);
  }
  if (wanted !== undefined && !isInside(subnet, wanted)) {
    const message = `address ${wanted} is outside the subnet ${subnet.cidr}`;
    return refuse('address_outside_subnet', message);
  }
  if (body.Options[addressTypeOption] === gatewayType) return gateway(subnet, wanted);
  if (macText === undefined) return reservedAddress(pool, wanted);
  const mac = parseMac(String(macText));
  if (!mac.ok) return refuse('invalid_request', `invalid MAC address '${String(macText)}'`);
  const name = body.Options[nameOption];
  const named = typeof name === 'string' && name !== '' && { name };
  return endpointAddress(pool, { poolId: poolIdOf(pool), wanted, mac: mac.value, ...named }, known);
}

function gateway(subnet: Subnet, wanted: string | undefined): Action {
  const own = validAddress(subnet.gateway) ?? subnet.gateway;
  if (wanted !== undefined && wanted !== own) {
    const message = `the gateway of subnet ${subnet.cidr} is ${own}, not ${wanted}`;
    return refuse('network_differs', message);
  }
  return reply({ Address: withPrefix(subnet, own), Data: {} });
}

/** A request without a MAC address is for a network object, not for an endpoint. */
function reservedAddress({ network, subnet }: Pool, wanted: string | undefined): Action {
  const reserved = [subnet.gateway, ...Object.values(subnet.reserved)].map(validAddress);
  if (wanted !== undefined && reserved.includes(wanted)) {
    return reply({ Address: withPrefix(subnet, wanted), Data: {} });
  }
  const message = `${wanted ?? 'the address'} is not reserved on network ${network.name}`;
  return refuse('invalid_request', message);
}

interface Wanted {
  readonly poolId: string;
  readonly wanted: string | undefined;
  readonly mac: string;
  readonly name?: string;
}

function endpointAddress(
  { network, subnet, range }: Pool,
  { poolId, wanted, ...container }: Wanted,
  known: CallContext,
): Action {
  const { mac } = container;
  const hold = known.pluginState.byMac(network.id, mac);
  const then = { reply: 'address', poolId } as const;
  const request = { network: network.id, ...container, ...(range && { ranges: [range] }), then };
  if (hold === undefined || hold.addresses.length === 0) {
    const addresses = wanted === undefined ? {} : { addresses: [wanted] };
    return attach(known, { ...request, ...addresses }, hold);
  }
  if (hold.engineId !== undefined) {
    return refuse(
      'mac_taken',
      `MAC address ${mac} is already used by an endpoint of network ${network.name} on this host`,
    );
  }
  // A repeated call, or the call for the other address family of the same endpoint.
  const held = addressOf(hold.addresses.map(withoutPrefix), subnet);
  const fits = wanted === undefined ? isInRange(held, range) : held === wanted;
  if (held !== undefined && fits) return addressReply(hold.addresses, subnet);
  const kept = hold.addresses
    .map(withoutPrefix)
    .filter((plain) => plain.includes(':') !== isVersion6(subnet));
  const addresses = wanted === undefined ? kept : [...kept, wanted];
  return attach(known, { ...request, addresses, instead: hold.id });
}

function isInRange(plain: string | undefined, range: string | undefined): boolean {
  return range === undefined || (plain !== undefined && isInside({ cidr: range }, plain));
}

type AttachRequest = Omit<AttachOrder, 'id'>;

/**
 * Orders an attach and records the endpoint in the plugin's state, where a repeated call finds it, also after a restart of the agent.
 * `begun` is this record of an unfinished attach, which is then repeated with the same id.
 */
export function attach(known: CallContext, request: AttachRequest, begun?: Hold): Action {
  if (begun !== undefined && known.isAttaching(begun.id)) return { kind: 'wait', id: begun.id };
  const { pluginState } = known;
  const id = begun?.id ?? known.newId;
  const instead = request.instead ?? begun?.instead;
  const replaced = instead === undefined ? {} : { instead };
  const empty: Hold = {
    id,
    network: request.network,
    mac: request.mac ?? '',
    addresses: [],
    isClaimed: request.then.reply === 'endpoint',
    isReleased: false,
    isPlugged: false,
    ...(request.then.reply === 'endpoint' ? { engineId: request.then.engineId } : {}),
    ...replaced,
  };
  if (instead !== undefined) pluginState.holds.delete(instead);
  pluginState.put(empty);
  return {
    kind: 'attach',
    order: { id, ...request, ...replaced, ...(begun && { isRepeated: true }) },
  };
}

/** The address in the pool's subnet, else one of its family: if a subnet is full, the registry uses the next one. */
function addressOf(addresses: readonly string[], subnet: Subnet): string | undefined {
  return (
    addresses.find((text) => isInside(subnet, withoutPrefix(text))) ??
    addresses.find((text) => text.includes(':') === isVersion6(subnet))
  );
}

export function addressReply(addresses: readonly string[], subnet: Subnet): Action {
  const found = addressOf(addresses, subnet);
  if (found !== undefined) return reply({ Address: found, Data: {} });
  return refuse('address_outside_subnet', `the endpoint has no address in subnet ${subnet.cidr}`);
}

/** Gateways, reserved addresses and unknown addresses belong to no endpoint, so their release succeeds and changes nothing. */
export function releaseAddress(
  { PoolID: poolId, Address: text }: CallOf<'IpamDriver.ReleaseAddress'>,
  { pluginState }: CallContext,
): Action {
  const network = pluginState.networkOfPool(poolId) ?? networkIdOf(poolId);
  const plain = validAddress(text);
  if (network === undefined || plain === undefined) return reply();
  const isOfFormerHolder = pluginState.takeRelease(network, plain);
  const hold = pluginState.byAddress(network, plain);
  // The expected release may have been lost, so one for a deleted endpoint always counts.
  const isDeleted = hold?.isPlugged === true && hold.engineId === undefined;
  if (hold === undefined || (isOfFormerHolder && !isDeleted)) return reply();
  if (hold.engineId !== undefined) {
    // Of an endpoint that still exists: another call for the same MAC address was refused, or the calls are out of order.
    pluginState.put({ ...hold, isReleased: true });
    return reply();
  }
  pluginState.expectReleases(hold);
  pluginState.takeRelease(network, plain);
  return { kind: 'detach', id: hold.id, network: hold.network, body: {} };
}

export function notKnown(reference: string, { isFresh }: CallContext): Action {
  if (!isFresh) return { kind: 'ask' };
  const message = `Network '${reference}' not found or not attachable on this host`;
  return refuse('network_not_found', message);
}
