// Asks all parts for their problems. Its own are those of the containers: their names must resolve,
// they must listen where their clients arrive, and their connections must pass and be answered.

import type { HostState } from '@skein/agent';
import type { NameFeed } from '@skein/resolver';
import type { FlowCollector } from '../flows/flow-collector';
import type { HostPart } from '../host-part';
import { nameProblems } from './name-problems';
import { ownContainers } from './own-containers';
import { ProblemWatch } from './problem-watch';
import { SocketWatch } from './socket-watch';
import { DeniedConnections, ipv6Problems } from './traffic-problems';

export function problemsPart(
  { hostId, settings, current, time, logger }: HostState,
  parts: readonly HostPart[],
  names: NameFeed,
  flows: FlowCollector,
): HostPart & { problemWatch: ProblemWatch } {
  const watch = new ProblemWatch(parts, { time, logger });
  const sockets = new SocketWatch(time);
  const denied = new DeniedConnections(flows, time);
  return {
    problemWatch: watch,
    start: () => watch.start(),
    stop: () => watch.stop(),
    heartbeat: () => (watch.problems.length > 0 ? { problems: [...watch.problems] } : {}),
    problems: async () => {
      const { share } = current;
      const containers = ownContainers(share, hostId);
      return [
        ...(await nameProblems(names.process, containers)),
        ...(await sockets.problems(containers, share)),
        ...denied.problems(share),
        ...ipv6Problems(share, settings.vtep),
      ];
    },
  };
}
