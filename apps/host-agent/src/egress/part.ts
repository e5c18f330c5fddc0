// Chooses among the egress hosts of each route, and moves open connections to a changed route.

import type { EgressSource, HostState } from '@skein/agent';
import { loadLibc, type Libc, type NetlinkKernel } from '@skein/netlink';
import type { HostPart } from '../host-part';
import { EgressChecks } from './egress-checks';
import { askEgressHost, ownAddresses } from './egress-sockets';
import { forgetRerouted } from './rerouted-connections';

interface EgressNeeds extends Pick<HostState, 'settings' | 'share' | 'time' | 'logger'> {
  readonly current: Pick<HostState['current'], 'hasJoined'>;
  readonly mailbox: Pick<HostState['mailbox'], 'post'>;
}

export function egressPart(
  { settings, share, current, mailbox, time, logger }: EgressNeeds,
  kernel: NetlinkKernel,
): HostPart & { egress: EgressChecks; source: EgressSource; rerouted: () => Promise<void> } {
  let libc: Libc | undefined;
  const egress = new EgressChecks({
    settings,
    share,
    hasJoined: (id) => current.hasJoined(id),
    ask: (check, timeoutMs) => askEgressHost(check, kernel.pathOf(check.netns), timeoutMs),
    ownAddresses: () => (libc ? ownAddresses(libc) : []),
    onChange: () => mailbox.post({ kind: 'program' }),
    time,
    logger,
  });
  // Resolves when the open connections follow the routes that were programmed so far.
  let rerouted = Promise.resolve();
  return {
    egress,
    source: {
      get view() {
        return egress.view;
      },
      applied: (changes, desired) => {
        const { connections } = kernel;
        rerouted = rerouted.then(() => forgetRerouted(changes, { connections, desired, logger }));
      },
    },
    rerouted: () => rerouted,
    start: async () => void (libc = await loadLibc()),
    stop: () => egress.stop(),
    shareChanged: (changes) => {
      if (changes === null) egress.follow();
    },
    problems: () => egress.problems(),
  };
}
