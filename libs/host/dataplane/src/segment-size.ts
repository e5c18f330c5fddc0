// The rule that makes TCP connections choose segments which fit the paths of their network.

import type { Family } from '@skein/kernel';
import type { OverlayNetwork } from './share';

/** The size of the IP and TCP headers without options. */
const headerBytes = { ipv4: 40, ipv6: 60 };

export function clampSegments(
  { mtu, pathMtu = mtu }: Pick<OverlayNetwork, 'mtu' | 'pathMtu'>,
  family: Family,
): string {
  const size = pathMtu - headerBytes[family];
  return `tcp flags & (syn | rst) == syn tcp option maxseg size > ${size} tcp option maxseg size set ${size}`;
}
