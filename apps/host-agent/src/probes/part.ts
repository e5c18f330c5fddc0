// Probes the paths to the other hosts inside each network, and carries the agents' statements.

import type { HostState } from '@skein/agent';
import type { NetlinkKernel } from '@skein/netlink';
import type { HostPart } from '../host-part';
import type { Underlay } from '../underlay/underlay';
import { probeSockets } from './overlay-probes';
import { Prober } from './prober';

export function probesPart(
  { hostId, netnsPrefix, settings, current, tunnel, mailbox, time, logger }: HostState,
  kernel: NetlinkKernel,
  underlay: Underlay,
): HostPart & { prober: Prober } {
  const prober = new Prober({
    self: hostId,
    netnsPrefix,
    open: probeSockets((netns) => kernel.pathOf(netns)),
    pathTo: (host, network) => tunnel.report.to(host, network, time.wallMs()),
    link: () => ({ vtep: settings.vtep, underlayMtu: underlay.mtu }),
    card: { index: () => underlay.fastCard, allow: (vteps) => underlay.allowCard(vteps) },
    onChange: () => mailbox.post({ kind: 'registrationChanged' }),
    onFrame: (networkId, from, bytes) => mailbox.post({ kind: 'frame', networkId, from, bytes }),
    time,
    logger,
  });
  return {
    prober,
    start: () => prober.start(),
    stop: () => prober.stop(),
    event: (event) => {
      if (event.kind === 'registered') prober.narrowPaths.restore(event.reply.host.pathMtus);
      if (event.kind === 'displaced') prober.stop();
    },
    shareChanged: (changes) => {
      if (changes === null) prober.follow(current.whole);
    },
    registration: () => ({ pathMtus: prober.narrowPaths.pathMtus }),
    heartbeat: () => ({ reachability: prober.report() }),
    problems: () => prober.cardTrials.faults,
  };
}
