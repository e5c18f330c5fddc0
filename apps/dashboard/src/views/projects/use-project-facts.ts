// Polls what the world lacks of a project: its published ports and its bytes.

import { undefinedIf, type ServiceTraffic, type ServiceView } from '@skein/contracts';
import { serviceRates, type ServiceRate } from '@skein/gateway-client';
import { usePolled, type Poll } from '../../gateway/use-polled';
import { distinct, type Project } from '../../model/projects';

interface ProjectFacts extends Pick<ServiceTraffic, 'silent'> {
  readonly services: readonly ServiceView[];
  readonly counts: ServiceTraffic['services'];
  readonly rates: readonly ServiceRate[];
}

const poll: Poll<ProjectFacts> = {
  read: async (client, subject, last) => {
    const [project, ...networks] = subject.split(' ');
    const asked = networks.map((network) =>
      Promise.all([
        client.list('/v1/networks/{network}/services', 'services', { network }),
        client.ask('/v1/traffic/services', { network }),
      ]).catch(undefinedIf('network_not_found')),
    );
    const answers = (await Promise.all(asked)).filter((answer) => answer !== undefined);
    const counts = answers
      .flatMap(([, { services }]) => services)
      .filter((count) => count.project === project);
    return {
      services: answers.flatMap(([services]) => services),
      silent: distinct(answers.flatMap(([, { silent }]) => silent)),
      counts,
      rates: serviceRates(counts, last?.counts),
    };
  },
  everyMs: (last) => 2_000 + (last?.services.length ?? 0) * 2,
};

export function useProjectFacts({ name, networkIds }: Project): ProjectFacts | undefined {
  return usePolled([name, ...networkIds.toSorted()].join(' '), poll);
}
