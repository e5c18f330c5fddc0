// Asks all parts for their problems. Its own are those of the containers: their names must resolve,
// they must listen where their clients arrive, and their connections must pass and be answered.

import type { HostState } from '@skein/agent';
import type { Report } from '@skein/problems';
import type { NameFeed } from '@skein/resolver';
import type { FlowCollector } from '../flows/flow-collector';
import type { HostPart } from '../host-part';
import { RegularCheck } from '../regular-check';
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
  const watch = new ProblemWatch(parts);
  const sockets = new SocketWatch(time);
  const denied = new DeniedConnections(flows, time);
  let problems: Report[] = [];
  const look = async (): Promise<void> => {
    const { share } = current;
    const containers = ownContainers(share, hostId);
    problems = [
      ...(await nameProblems(names.process, containers)),
      ...(await sockets.problems(containers, share)),
      ...denied.problems(share),
      ...ipv6Problems(share, settings.vtep),
    ];
  };
  const collect = (): Promise<void> => look().finally(() => watch.collect());
  const check = new RegularCheck('look for problems', collect, logger);
  return {
    problemWatch: watch,
    start: () => check.start(),
    stop: () => check.stop(),
    heartbeat: () => (watch.problems.length > 0 ? { problems: [...watch.problems] } : {}),
    problems: () => problems,
  };
}
