// Decides which options a network gets.

import { SkeinError, type NetworkSpec } from '@skein/contracts';

export function demandCompatible(
  network: Pick<NetworkSpec, 'name' | 'internal' | 'outbound'>,
): void {
  if (!network.internal || network.outbound !== true) return;
  const message = `Network ${network.name} cannot be both internal and outbound: an internal network never reaches the outside`;
  throw new SkeinError('invalid_request', message, { field: 'outbound' });
}
