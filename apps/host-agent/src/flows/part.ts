// Counts the connections that policies allow and refuse, and the bytes of services,
// for `skein flows` and the metrics.

import type { HostState } from '@skein/agent';
import { linkBytesOf, type NetlinkKernel } from '@skein/netlink';
import type { NameFeed } from '@skein/resolver';
import { noteFile } from '@skein/runtimes';
import type { Traces } from '../explain/traces';
import type { HostPart } from '../host-part';
import { FlowCollector } from './flow-collector';
import { AgentFlowsController } from './flows.controller';
import { ServiceCounter } from './service-bytes';

export function flowsPart(
  { hostId, netnsPrefix, share, time, logger }: HostState,
  kernel: NetlinkKernel,
  names: NameFeed,
  traces: Traces,
  stateDir: string,
): HostPart & { flows: FlowCollector } {
  const flows = new FlowCollector({
    hostId,
    netnsPrefix,
    kernel,
    file: noteFile(stateDir, 'flows', logger),
    share,
    namesOf: (netns, pairs) => names.process.ask('namesOf', netns, pairs),
    refusedLookups: (netns) => names.process.ask('takeRefused', netns),
    isTracing: () => traces.isTracing,
    time,
    logger,
  });
  const counter = new ServiceCounter({ share, linkBytesOf });
  return {
    flows,
    controllers: [AgentFlowsController],
    providers: [flows, counter],
    stop: () => flows.stop(),
    shareChanged: (changes) => flows.follow(changes),
    metrics: (meter) => {
      meter.gauge('policyRefusals', () =>
        flows.tables.flatMap(([network, { refused }]) =>
          Object.entries(refused).map(([verdict, count]) => [{ network, verdict }, count] as const),
        ),
      );
      meter.gauge('serviceBytes', async () =>
        (await counter.read()).flatMap(({ network, project = '', service, ...bytes }) => [
          [{ network, project, name: service, direction: 'sent' }, bytes.sentBytes] as const,
          [
            { network, project, name: service, direction: 'received' },
            bytes.receivedBytes,
          ] as const,
        ]),
      );
      meter.gauge('flowsMissed', () =>
        flows.tables.map(([network, { missed }]) => [{ network }, missed] as const),
      );
    },
  };
}
