// Tells a host whose containers may still run from one that has rebooted: only the first has the network, and refuses a connection to its
// probe there.

import { Socket } from 'node:net';
import type { CurrentShare } from '@skein/agent';
import { probeOf } from '@skein/dataplane';
import { inNamespace, loadLibc } from '@skein/netlink';
import { clientSocket } from '@skein/resolver';
import { probePort } from '../probes/overlay-probes';
import { hasIpv6 } from '../underlay/underlay';
import { kernelAnswers } from './kernel-answers';
import { formatAddress } from './swim-udp/socket-address';

export interface Asking {
  readonly hostId: string;
  readonly netnsPrefix: string;
  readonly current: Pick<CurrentShare, 'share' | 'members'>;
  readonly pathOf: (netns: string) => string;
}

/** True if it cannot be tried. A fenced network is silent without a lease, so it tells nothing. Never rejects. */
export async function networkAnswers(
  host: string,
  timeoutMs: number,
  asking: Asking,
): Promise<boolean> {
  const { share, members } = asking.current;
  const shared = new Set(
    [
      ...members.filter((member) => member.host === host),
      ...(share.services ?? []).filter(({ backendHosts }) => backendHosts?.includes(host)),
    ].map(({ networkId }) => networkId),
  );
  const network = share.networks.find(
    ({ id, onHostLoss }) => shared.has(id) && onHostLoss !== 'fence',
  );
  if (network === undefined || !hasIpv6()) return true;
  const to = { address: probeOf(host).address, port: probePort };
  try {
    const libc = await loadLibc();
    const fd = inNamespace(libc, asking.pathOf(`${asking.netnsPrefix}${network.vni}`), () =>
      clientSocket(libc, 'stream', probeOf(asking.hostId).address, to),
    );
    const connect = (): Socket => new Socket({ fd, allowHalfOpen: true });
    return await kernelAnswers(formatAddress({ host: to.address, port: to.port }), timeoutMs, {
      connect,
    });
  } catch {
    return true;
  }
}
