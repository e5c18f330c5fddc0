// The problems that the resolver knows of: the lookups of containers that have failed, and the
// places that it cannot serve.

import { report, type Report } from '@skein/problems';
import type { NameFeed } from '@skein/resolver';
import type { OwnContainer } from './own-containers';

export async function nameProblems(
  resolver: Pick<NameFeed['process'], 'ask'>,
  containers: readonly OwnContainer[],
): Promise<Report[]> {
  if (containers.length === 0) return [];
  const troubles = await resolver.ask('troubles');
  if (troubles === null) return [report('resolver_silent.agent', {})];
  const byNetns = new Map(containers.toReversed().map((container) => [container.netns, container]));
  const ofLookups = troubles.lookups.flatMap(({ asker, name, isUnknown, isRepeated }) => {
    const container = byNetns.get(asker);
    if (container === undefined) return [];
    const { place, subject } = container;
    if (isUnknown)
      return report('name_not_found.asked', { place, name }, { ...subject, name }, isRepeated);
    const isShutIn = containers.every(({ netns, isInternal }) => netns !== asker || isInternal);
    const id = isShutIn ? 'lookup_failed.internal' : 'lookup_failed.servers';
    return report(id, { place, name }, subject, isRepeated);
  });
  const ofNetworks = troubles.faults.map((fault) => {
    const isPortLost = /^the host: .*EADDRINUSE/.test(fault);
    return report(isPortLost ? 'names_not_served.port' : 'names_not_served.network', { fault });
  });
  const ofContainers = containers.flatMap(({ endpoint, place: container }) => {
    const fault = troubles.unserved[endpoint.id];
    return fault === undefined ? [] : report('names_not_served.container', { container, fault });
  });
  return [...ofNetworks, ...ofContainers, ...ofLookups];
}
