// Tells a user who has just chosen or started a cluster that commands do not use it.

import { findGateway, type GatewayAddress } from './address';

/** Undefined if commands in this folder use the wanted gateway. */
export function otherTarget(isWanted: (target: GatewayAddress) => boolean): string | undefined {
  try {
    const target = findGateway(process.env, process.cwd());
    return isWanted(target) ? undefined : `commands here use ${target.url} (${target.source})`;
  } catch (thrown) {
    return `commands here fail: ${(thrown as Error).message}`;
  }
}
