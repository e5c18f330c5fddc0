// Turns a container into the description of one of its endpoints, for the registry. Pure.

import type { Description, KnownContainer } from '@skein/agent';
import type { ShareEndpoint, ShareNetwork } from '@skein/contracts';
import { givenNames, hostnameLabels, ignoredOptionsLabels, nameInNetwork } from '@skein/share';
import type { Standing } from '../../projects/container-standings';
import { keepsData } from '../../projects/kept-data';
import { isAlive, isSwarmTask } from '../container';
import type { Container, Labels, ListedContainer, SkeinAttachment } from '../container';
import { endpointNames } from '../container-names';
import { portLabels } from '../published-ports';
import { listingsField } from './listings';
import { readinessOf } from './readiness';

export interface DescriptionFacts {
  readonly host: string;
  /** Both are undefined while the host's share lacks them. */
  readonly network: ShareNetwork | undefined;
  readonly committed: ShareEndpoint | undefined;
  /** The labels that tell the container's standing. */
  readonly standing: Labels;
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

/** Returns the facts from which the container's standing is decided. */
export function standingFacts(
  container: Container,
  attachment: SkeinAttachment,
  committed: ShareEndpoint | undefined,
  siblings: readonly ListedContainer[],
): Standing {
  const { endpoint } = attachment;
  const { names } = namesIn(container, attachment);
  const calledAliases = endpoint.calledNetns && committed && givenNames(committed).aliases;
  const required = siblings.filter(({ id }) => container.dependencies.includes(id));
  return {
    ...names,
    ...(calledAliases && { aliases: calledAliases.filter((alias) => alias !== names.name) }),
    labels: labelsOf(container),
    endpointId: endpoint.id,
    networkId: endpoint.networkId,
    containerId: container.id,
    keepsData: withMembers(container).some(({ mounts }) => keepsData(mounts)),
    ...(required.length > 0 && {
      dependencies: required.flatMap((sibling) => sibling.names.service ?? []),
    }),
    siblings: siblings.map((sibling) => sibling.names),
  };
}

export function descriptionOf(
  container: Container,
  attachment: SkeinAttachment,
  { host, network, committed, standing, guests }: DescriptionFacts,
): Description {
  const { endpoint, ignoredOptions = [] } = attachment;
  const { name, service, aliases } = namesIn(container, attachment).names;
  const labels = { ...labelsOf(container), ...standing };
  const listed = [
    ...withMembers(container).filter(isAlive),
    ...guests.filter((guest) => readinessOf(guest) === 'ready'),
  ];
  return {
    host,
    network: endpoint.networkId,
    endpointId: endpoint.id,
    // Otherwise a container that gets an unusable name would keep its former one.
    name: nameInNetwork(name, labels) ?? endpoint.defaultName,
    ...(service && { service }),
    labels: { ...labels, ...ignoredOptionsLabels([...ignoredOptions]) },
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
  return { ...labels, ...hostnameLabels(hostname), ...portLabels(ports) };
}

function withMembers(container: Container): Container[] {
  return [container, ...(container.pod?.members ?? [])];
}
