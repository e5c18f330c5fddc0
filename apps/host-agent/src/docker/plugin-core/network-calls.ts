// The engine's call for a new network object, which represents an existing network or declares a new one. The engine sends it only once
// for each object.

import { reply, type Action, type Declaration } from './actions';
import { notKnown } from './address-calls';
import type { CallContext } from './call-context';
import { refuse } from './plugin-state';
import { differingOption, readOptions } from './network-options';
import { bare, differenceOf, genericOptions, isOwnPool, referenceIn } from './networks';
import type { CallOf } from './protocol';

type Create = CallOf<'NetworkDriver.CreateNetwork'>;

const internalOption = 'com.docker.network.internal';

export function createNetwork(body: Create, known: CallContext): Action {
  const { NetworkID: engineId, IPv4Data, IPv6Data } = body;
  const options = genericOptions(body.Options);
  const reference = referenceIn(options);
  if (reference === undefined) {
    return refuse('invalid_request', 'missing network name: use -o skein.network=NAME');
  }
  const read = readOptions(options);
  if ('kind' in read) return read;
  const data = [...IPv4Data, ...IPv6Data];
  const network = known.find(reference);
  if (network === undefined) {
    if (!known.isFresh) return { kind: 'ask' };
    // If the object used our address driver, the request for its pool would have found the network.
    if (data.length === 0 || data.some(isOwnPool)) return notKnown(reference, known);
    return { kind: 'declare', network: { ...read.options, ...declarationOf(reference, body) } };
  }
  const difference = differenceOf(network, data);
  if (difference !== null) return refuse('network_differs', difference.message);
  const flag = differingOption(network, read.options);
  if (flag !== undefined) {
    const message = `Network ${network.name} has another value of ${flag}: leave out -o ${flag}, or use \`skein network update\``;
    return refuse('network_differs', message);
  }
  known.pluginState.bindings.set(engineId, {
    network: network.id,
    claims: !data.every(isOwnPool),
    ...(body.Options[internalOption] === true && { isInternal: true }),
  });
  return reply();
}

function declarationOf(name: string, body: Create): Declaration {
  return {
    name,
    internal: body.Options[internalOption] === true,
    subnets: [...body.IPv4Data, ...body.IPv6Data].map(({ Pool, Gateway, AuxAddresses }) => {
      const gateway = bare(Gateway);
      const reserved = Object.entries(AuxAddresses).flatMap(([as, text]) => {
        const plain = bare(text);
        return plain === undefined ? [] : [[as.toLowerCase(), plain] as const];
      });
      return {
        cidr: Pool,
        ...(gateway === undefined ? {} : { gateway }),
        ...(reserved.length === 0 ? {} : { reserved: Object.fromEntries(reserved) }),
      };
    }),
  };
}
