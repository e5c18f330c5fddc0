// The engine's call for a new network object, which represents an existing network, declares a new one, is late-bound, or is a
// placeholder. The engine sends it only once for each object.

import { updateFlagOf } from '@skein/share';
import { reply, type Action } from './actions';
import { notKnown } from './address-calls';
import type { CallContext } from './call-context';
import { isNeutral } from './late-binding';
import { refuse } from '../../containers/networks/refusal';
import { differingOption, flagOf, readOptions } from '../../containers/networks/network-options';
import type { KnownNetwork } from '../../containers/networks/declarations';
import { differenceOf, genericOptions, isOwnPool, referenceIn } from './networks';
import { declarationOf } from '../../containers/networks/declarations';
import { isOfEnginePools } from './placeholders';
import type { CallOf } from './protocol';

type Create = CallOf<'NetworkDriver.CreateNetwork'>;

const internalOption = 'com.docker.network.internal';

export function createNetwork(body: Create, known: CallContext): Action {
  known.offeredSubnets.clear();
  const generic = genericOptions(body.Options);
  const read = readOptions(generic);
  if ('kind' in read) return read;
  const { options } = read;
  const data = [...body.IPv4Data, ...body.IPv6Data];
  const isOwn = data.length > 0 && data.every(isOwnPool);
  const isLate = data.some(({ Pool }) => isNeutral(Pool) || known.lateSubnets.has(Pool));
  if (isOwn && isLate) {
    for (const { Pool } of data) known.lateSubnets.delete(Pool);
    return reply();
  }
  const replaced = isOwn ? replacement(body, known) : undefined;
  if (replaced !== undefined) return replaced;
  const reference = referenceIn(generic);
  if (reference === undefined) {
    if (isOwn) return refuse('invalid_request', 'missing network name: use -o net=NAME');
    return placeholder(body, known);
  }
  const network = known.find(reference);
  if (network === undefined && !known.isFresh) return { kind: 'ask' };
  const difference = network === undefined ? null : differenceOf(network, data);
  const isUndecided =
    options.subnet !== undefined || data.some(({ Pool }) => isOfEnginePools(Pool));
  if (!isOwn && isUndecided && (network === undefined || difference !== null))
    return placeholder(body, known);
  const subnets = data.map(({ Pool: cidr, Gateway: gateway, AuxAddresses: reserved }) => ({
    cidr,
    gateway,
    reserved,
  }));
  const settings = { internal: body.Options[internalOption] === true, subnets };
  const declared = declarationOf(network?.name ?? reference, options, settings);
  if (network === undefined) {
    // If the object used our address driver, the request for its pool would have found the network.
    if (data.length === 0 || data.some(isOwnPool)) return notKnown(reference, known);
    return { kind: 'declare', network: declared };
  }
  if (difference !== null) return refuse('network_differs', difference);
  const option = differingOption(network, options);
  if (option !== undefined) {
    // An update does not wait for a host that has no endpoints in the network.
    if (!known.isFresh) return { kind: 'ask' };
    const flag = flagOf(option);
    const message = `Network ${network.name} has another value of ${flag}: leave out -o ${flag}, or change it on all hosts with \`skein network update ${network.name} ${updateFlagOf(option, options[option])}\``;
    return refuse('network_differs', message);
  }
  // Only the registry knows these.
  const isComparedThere = (options.mtu ?? options.vni ?? options.subnet) !== undefined;
  if (isComparedThere && !known.isFresh) return { kind: 'declare', network: declared };
  return bind(body, network, known);
}

function bind(body: Create, network: KnownNetwork, { pluginState }: CallContext): Action {
  pluginState.bindings.set(body.NetworkID, {
    network: network.id,
    claims: ![...body.IPv4Data, ...body.IPv6Data].every(isOwnPool),
    ...(body.Options[internalOption] === true && { isInternal: true }),
  });
  return reply();
}

function placeholder(body: Create, known: CallContext): Action {
  known.pluginState.placeholders.add(body.NetworkID);
  return reply();
}

/** Undefined unless this is the object that the agent creates in place of a placeholder. */
function replacement(body: Create, known: CallContext): Action | undefined {
  const { replacements, bindings } = known.pluginState;
  for (const [id, each] of replacements) {
    if (each.create === undefined) continue;
    const network = known.find(each.network);
    if (network === undefined && !known.isFresh) return { kind: 'ask' };
    if (network === undefined || differenceOf(network, [...body.IPv4Data, ...body.IPv6Data]))
      continue;
    // The request of a killed agent may still be in progress, and engines before 25 would then create two objects with one name.
    const { createdId = body.NetworkID } = each;
    if (createdId !== body.NetworkID && bindings.has(createdId))
      return refuse('network_name_taken', `Docker network ${each.name} is being created already`);
    replacements.set(id, { ...each, createdId: body.NetworkID });
    return bind(body, network, known);
  }
  return undefined;
}
