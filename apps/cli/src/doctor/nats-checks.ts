// What `skein doctor` says about the NATS server of the gateway. Pure.

import { compareVersions } from '@skein/basics';
import type { GatewayAddress } from '../client/address';
import { failed, type Finding } from './finding';

/** The first release with the fix of GHSA-g33f-6538-grxh. */
const fixedIn = '2.14.3';

/** Finds nothing for a local cluster, whose server no other machine reaches. */
export function natsFindings(
  version: string | undefined,
  { url, source }: Pick<GatewayAddress, 'url' | 'source'>,
): Finding[] {
  const isLocal = source.endsWith('client.json') && url.startsWith('http://127.0.0.1:');
  if (version === undefined || isLocal) return [];
  if (compareVersions(version, fixedIn) >= 0) return [];
  return [failed('nats-server', 'nats_outdated', { version, fixedIn })];
}
