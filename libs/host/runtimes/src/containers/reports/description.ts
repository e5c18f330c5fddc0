// Turns a container into the description of one of its endpoints, for the registry. Pure.

import type { Description, KnownContainer } from '@skein/agent';
import type { ShareEndpoint, ShareNetwork } from '@skein/contracts';
import { hostnameLabels, ignoredOptionsLabels } from '@skein/share';
import { isAlive, isSwarmTask } from '../container';
import type { Container, SkeinAttachment } from '../container';
import { endpointNames } from '../container-names';
import { portLabels } from '../published-ports';
import { listingsField } from './listings';
import { readinessOf } from './readiness';

export interface DescriptionFacts {
  readonly host: string;
  /** Both are undefined while the host's share lacks them. */
  readonly network: ShareNetwork | undefined;
  readonly committed: ShareEndpoint | undefined;
  /** The running containers outside its pod that share its network namespace. */
  readonly guests: readonly Container[];
}

/** Returns the container's names in one network, and those that cannot be resolved. */
export function namesIn(
  { name, labels }: Container,
  { aliases }: SkeinAttachment,
): ReturnType<typeof endpointNames> {
  return endpointNames({ name, labels, aliases });
}

/** Returns what the host notes, so that the container gets its addresses again. */
export function knownContainerOf(
  { id, name, labels, hasRestartPolicy, pod }: Container,
  { endpoint }: SkeinAttachment,
): KnownContainer | undefined {
  if (isSwarmTask(labels)) return undefined;
  // The policy of a pod is that of its other containers.
  return { name, id, isJob: pod === undefined && !hasRestartPolicy, ...endpoint.traits };
}

export function descriptionOf(
  container: Container,
  attachment: SkeinAttachment,
  { host, network, committed, guests }: DescriptionFacts,
): Description {
  const { endpoint, ignoredOptions = [] } = attachment;
  const { name, service, aliases } = namesIn(container, attachment).names;
  const listed = [
    ...withMembers(container).filter(isAlive),
    ...guests.filter((guest) => readinessOf(guest) === 'ready'),
  ];
  return {
    host,
    network: endpoint.networkId,
    endpointId: endpoint.id,
    // Otherwise a container that gets an unusable name would keep its former one.
    name: name ?? endpoint.defaultName,
    ...(service && { service }),
    labels: { ...labelsOf(container), ...ignoredOptionsLabels([...ignoredOptions]) },
    ...(endpoint.calledNetns === undefined && {
      aliases,
      container: { runtime: container.runtime, id: container.id },
      ...(container.netns && { sandbox: { netns: container.netns } }),
    }),
    readiness: readinessOf(container),
    // A proxy would take the labels of a rootless user for routes to any site.
    ...(container.user === undefined &&
      listingsField(network, committed, listed, attachment.network)),
  };
}

/** A pod has the labels of all its containers. */
function labelsOf(container: Container): Record<string, string> {
  const { hostname, ports, pod } = container;
  const ofAll = withMembers(container).flatMap(({ labels }) => Object.entries(labels));
  const { labels } = pod
    ? endpointNames({ name: '', labels: Object.fromEntries(ofAll) }).names
    : container.names;
  return { ...labels, ...hostnameLabels(hostname), ...portLabels(ports, container.user) };
}

function withMembers(container: Container): Container[] {
  return [container, ...(container.pod?.members ?? [])];
}
