// What the services of 0.7.0 send to ipam, and those of this release do not.

import * as z from 'zod';

/** They add this field to the creation of an encrypted network. It has no effect. */
export const previousCreationShape = { needsEncryption: z.literal(true).optional() };

/** Their ipam forwards `allocate` and `release` to the actor as they are, and not as commands. */
export function forwardedByPreviousRelease<Contract extends { readonly verb: string }>(
  contract: Contract,
): Contract {
  const description = `Like \`${contract.verb}\` of \`ipam\`, as replicas of 0.7.0 forward it.`;
  return { ...contract, service: 'ipam-actor', description, perInstance: true };
}
