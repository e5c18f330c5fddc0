// Gives the edge check what it judges by, and keeps its port open.

import type { Agent } from '@skein/agent';
import type { HostPart } from '../host-part';
import type { Gossip } from '../membership/gossip';
import { RegularCheck } from '../regular-check';
import { EdgeCheck, type EdgeSettings } from './edge-check';
import { triedHosts } from './edge-verdict';
import { SilentHosts } from './silent-hosts';

export function edgePart(
  settings: EdgeSettings,
  { state, reconciler, heartbeats, pushes, status }: Agent,
  gossip: Gossip,
): HostPart & { edge: EdgeCheck } {
  const { hostId, time } = state;
  const silentHosts = new SilentHosts((host) => gossip.networkAnswers(host), { hostId, time });
  const edge = new EdgeCheck(settings, async () => {
    const share = state.share();
    const { lostHosts } = reconciler;
    const published = (share.services ?? []).filter(({ ports }) => ports !== undefined);
    return {
      isCutOff: await gossip.cutOff.check(),
      isDrained: heartbeats.isDrained,
      isRefused: pushes.isClosed,
      share,
      lostHosts,
      silentHosts: silentHosts.among(published.map((service) => triedHosts(service, lostHosts))),
      faults: status.faults,
    };
  });
  const check = new RegularCheck(
    'open the port of the edge check',
    () => edge.open(),
    state.logger,
  );
  return {
    edge,
    start: () => check.start(),
    stop: () => {
      check.stop();
      edge.stop();
    },
    event: ({ kind }) => {
      if (kind === 'displaced') edge.stop();
    },
    kernelProgrammed: () => edge.start(),
    problems: () => edge.faults,
  };
}
