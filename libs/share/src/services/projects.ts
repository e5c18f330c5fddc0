// The Compose project or Swarm stack is a part of a service's identity (P16). In a network, one
// project owns a plain name such as `app`. The `app` of another project is *apart*: it is the
// service `app.blog`. The container's host decides that, and notes it in a label.

import type { EndpointFact } from '../facts';
import { composeLabelPrefix, projectOf, projectServiceName, projectSuffix } from './compose-labels';
import { apartLabel } from './service-labels';

type Named = Pick<EndpointFact, 'service' | 'labels'>;

export const projectLabel = `${composeLabelPrefix}project`;
export const stackLabel = 'com.docker.stack.namespace';

/** Returns the project or the stack as it stands in names. */
export function projectNameOf(endpoint: Pick<Named, 'labels'>): string | undefined {
  const project = projectOf(endpoint) || endpoint.labels?.[stackLabel];
  return project ? projectSuffix(project) : undefined;
}

/** Returns the name that the service has in its Compose file. Swarm puts the stack before it. */
export function plainNameOf({ service, labels }: Named): string | undefined {
  const prefix = `${labels?.[stackLabel]?.toLowerCase()}_`;
  return service?.startsWith(prefix) ? service.slice(prefix.length) : service;
}

export function isApart({ labels }: Pick<Named, 'labels'>): boolean {
  return labels?.[apartLabel] !== undefined;
}

/** Returns the name of the service whose backend the endpoint is. */
export function serviceNameOf(endpoint: Named): string | undefined {
  const { service } = endpoint;
  const project = isApart(endpoint) ? projectOf(endpoint) : '';
  return service === undefined || project === '' ? service : projectServiceName(service, project);
}

/** The value of `apartLabel` if the other project's container has the same name too. */
export const apartWithName = 'with-name';

/** Returns the name that a container has in the network: its own, or that with its project. */
export function nameInNetwork(
  name: string | undefined,
  labels: Named['labels'],
): string | undefined {
  const isTaken = name !== undefined && labels?.[apartLabel] === apartWithName;
  return isTaken ? projectServiceName(name, projectOf({ labels })) : name;
}

/** Podman and Swarm make the plain name an alias too, which a service that is apart must lose. */
export function withoutOwnedName(aliases: readonly string[], endpoint: Named): string[] {
  const owned = isApart(endpoint) ? plainNameOf(endpoint) : undefined;
  return aliases.filter((alias) => alias !== owned);
}
